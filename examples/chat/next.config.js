/** @type {import('next').NextConfig} */
module.exports = {
  // Without this, Next.js takes the folder of Cadre's lock file as the root.
  turbopack: { root: __dirname },
};

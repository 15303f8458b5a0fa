/** Names the parameter of the address that fixes a failed connection. */
import { codeOf } from '../../core/errors/error-code';

/** Each pattern is tested against an error's code and message. The first match counts. */
const ADVICE: readonly (readonly [RegExp, string])[] = [
  [
    /Cannot read the file in/,
    'Correct that path in the address, and deploy the file with your app. A relative path starts at the working directory.',
  ],
  [
    /^(DEPTH_ZERO_SELF_SIGNED_CERT|SELF_SIGNED_CERT_IN_CHAIN|UNABLE_TO_(VERIFY_LEAF_SIGNATURE|GET_ISSUER_CERT)|CERT_(UNTRUSTED|SIGNATURE_FAILURE))/,
    "Download your provider's CA certificate, and set `sslrootcert=PATH` in the address. If there is none, `sslmode=no-verify` encrypts without verifying the server.",
  ],
  [
    /^ERR_TLS_CERT_ALTNAME_INVALID/,
    'Use a host that the certificate names. To verify only a private authority, set `uselibpqcompat=true&sslmode=verify-ca` and `sslrootcert=PATH` in the address.',
  ],
  [
    /^CERT_(HAS_EXPIRED|NOT_YET_VALID|REVOKED)/,
    "Check this machine's clock, and renew the server's certificate or the one in `sslrootcert`.",
  ],
  [
    /^(CRL_|UNABLE_TO_GET_CRL)|parse CRL/,
    "Set `sslcrl` in the address to the authority's current revocation list.",
  ],
  [
    /client certificate|certificate required|unknown ca|^ERR_OSSL_(?!.*SSL routines)/i,
    'Set `sslcert` and `sslkey` in the address to the PEM files of a client certificate that the server accepts, and `sslpassword` if the key is encrypted.',
  ],
  [
    /protocol version|no protocols available/,
    "Change `ssl_min_protocol_version` or `ssl_max_protocol_version` in the address to match the server's TLS versions.",
  ],
  [
    /does not support SSL|pg_hba\.conf.*SSL (encryption|on)$/,
    'Check that the server admits this user with TLS. For a socket or a trusted network, set `sslmode=disable` in the address, without `channel_binding=require`.',
  ],
  [
    /pg_hba\.conf.*(no encryption|SSL off)$|connection is insecure|(SSL|TLS)( connection)?( is)? required/i,
    'The server may require TLS. Set `sslmode=verify-full` in the address.',
  ],
  [
    /login with channel binding/,
    'Enable SCRAM with channel binding on the server and its pooler. If you trust a server that lacks it, remove `channel_binding=require` from the address.',
  ],
  [/`require_auth` allows/, "Change the server's method, or `require_auth` in the address."],
  [/`target_session_attrs` requires/, 'Use the host of the primary in the address.'],
  [
    /^ENETUNREACH .*:.*:.*:/,
    "The host has an IPv6 address, which this network cannot reach. Use your provider's pooled address, or another host with IPv4.",
  ],
];

/** Returns `error` with advice in its message, if there is any. Its code stays, because retries depend on it. */
export function addAdvice(error: Error): Error {
  const text = `${codeOf(error)} ${error.message}`;
  const advice = ADVICE.find(([pattern]) => pattern.test(text))?.[1];
  if (advice === undefined) return error;
  const { code } = error as NodeJS.ErrnoException;
  return Object.assign(new Error(`${error.message.trim().replace(/\.$/, '')}. ${advice}`), { code });
}

/** Splits a message into the problem and the advice. Returns undefined if it has no advice. */
export function splitAdvice(text: string): { message: string; fix: string } | undefined {
  const fix = ADVICE.find(([, advice]) => text.includes(`. ${advice}`))?.[1];
  return fix === undefined ? undefined : { message: text.replace(`. ${fix}`, ''), fix };
}

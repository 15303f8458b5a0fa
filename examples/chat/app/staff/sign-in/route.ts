import { signInStaff } from '../../../lib/session';

export async function POST(request: Request): Promise<Response> {
  await signInStaff(await request.formData());
  return new Response(null, { status: 303, headers: { location: `/inbox${new URL(request.url).search}` } });
}

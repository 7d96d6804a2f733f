import type { Context } from "systole/sdk";

export const permissions = { unix: ["/run/shop.sock"] } as const;

/** HTTP with a streamed body, here over a Unix socket. */
export async function upload(
  { http }: Context<unknown, typeof permissions>,
  body: AsyncIterable<Uint8Array>,
): Promise<number> {
  const response = await http.request("http://shop/catalogue", { method: "PUT", body, socketPath: "/run/shop.sock" });
  await response.close();
  return response.status;
}

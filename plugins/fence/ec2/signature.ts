// AWS Signature Version 4, for a form that is POSTed to the root of an endpoint.
// Source: the IAM user guide, "Create a signed AWS API request".

export interface Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string | undefined;
}

export interface UnsignedRequest {
  readonly host: string;
  readonly region: string;
  readonly body: string;
  readonly timeMs: number;
}

const ALGORITHM = "AWS4-HMAC-SHA256";

const utf8 = (text: string) => new TextEncoder().encode(text);
const hex = (bytes: ArrayBuffer) =>
  Array.from(new Uint8Array(bytes), (byte) => byte.toString(16).padStart(2, "0")).join("");
const sha256 = async (text: string) => hex(await crypto.subtle.digest("SHA-256", utf8(text)));

async function hmac(secret: Uint8Array | ArrayBuffer, text: string): Promise<ArrayBuffer> {
  const key = await crypto.subtle.importKey("raw", secret, { name: "HMAC", hash: "SHA-256" }, false, ["sign"]);
  return await crypto.subtle.sign("HMAC", key, utf8(text));
}

/** The headers of the signed request, without Host. */
export async function signedHeaders(
  { host, region, body, timeMs }: UnsignedRequest,
  { accessKeyId, secretAccessKey, sessionToken }: Credentials,
): Promise<Record<string, string>> {
  const time = new Date(timeMs).toISOString().replace(/[-:]|\.\d+/g, "");
  const headers = {
    "content-type": "application/x-www-form-urlencoded; charset=utf-8",
    "x-amz-date": time,
    ...(sessionToken === undefined ? {} : { "x-amz-security-token": sessionToken }),
  };

  const signed = Object.entries({ ...headers, host }).sort(([one], [other]) => (one < other ? -1 : 1));
  const names = signed.map(([name]) => name).join(";");
  const lines = signed.map(([name, value]) => `${name}:${value}\n`).join("");
  const canonical = ["POST", "/", "", lines, names, await sha256(body)].join("\n");

  const day = time.slice(0, "YYYYMMDD".length);
  const parts = [region, "ec2", "aws4_request"];
  let key = await hmac(utf8(`AWS4${secretAccessKey}`), day);
  for (const part of parts) key = await hmac(key, part);

  const scope = [day, ...parts].join("/");
  const signature = hex(await hmac(key, [ALGORITHM, time, scope, await sha256(canonical)].join("\n")));
  const authorization = `${ALGORITHM} Credential=${accessKeyId}/${scope}, SignedHeaders=${names}, Signature=${signature}`;
  return { ...headers, authorization };
}

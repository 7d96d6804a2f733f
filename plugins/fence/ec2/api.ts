// Client for the Query API of EC2, with the credentials of the parameters or of the instance's role.

import {
  AgentError,
  type BaseContext,
  Duration,
  type Fetch,
  type FetchOptions,
  type FetchResult,
  type FileReader,
  matchesSchema,
  parseJson,
  retryWhileBusy,
  Secret,
  type Static,
  Type,
} from "systole/sdk";
import { ProxyUrl, proxyOption } from "../shared/https.ts";
import { type Credentials, signedHeaders } from "./signature.ts";
import { parseXml, textAt, type XmlElement } from "./xml.ts";

const ORIGIN = "^https?://[^/?#]+$";

export const parameters = Type.Object({
  region: Type.String({ description: "Region of the instances, such as eu-central-1", pattern: "^[a-z0-9-]+$" }),
  metadataEndpoint: Type.Optional(
    Type.String({
      description: "URL of the instance metadata service, to use the role of the instance instead of an access key",
      pattern: ORIGIN,
    }),
  ),
  accessKeyId: Type.Optional(Type.String({ description: "ID of an access key" })),
  secretAccessKey: Type.Optional(Secret("Secret of that key")),
  sessionToken: Type.Optional(Secret("Session token, if that key is temporary")),
  endpoint: Type.Optional(
    Type.String({ description: "URL of the API, if it is not https://ec2.REGION.amazonaws.com", pattern: ORIGIN }),
  ),
  proxy: ProxyUrl,
  answerTimeout: Duration("Timeout of each request", { defaultMs: 20_000 }),
});

export type Context = BaseContext<Static<typeof parameters>> & { readonly fetch: Fetch; readonly fs: FileReader };
type RequestContext = Pick<Context, "fetch" | "params" | "sleep" | "remainingMs">;

const VERSION = "2016-11-15";
/**
 * A larger difference from the clock of AWS is corrected. AWS refuses signatures that are more than five minutes off.
 */
const MAX_SKEW_MS = 60_000;
/** The timeout of a request that a fence can do without. Three of them fit into the 10 s of a regular reading. */
const BRIEF_TIMEOUT_MS = 3_000;
const QUOTED_CHARACTERS = 300;
/** The error codes that are retried. The second is that of an instance that is starting, and cannot be stopped yet. */
const TRANSIENT = ["RequestLimitExceeded", "IncorrectInstanceState"];

const RoleCredentials = Type.Object({
  AccessKeyId: Type.String(),
  SecretAccessKey: Type.String(),
  Token: Type.String(),
});

/** A refusal by EC2. */
export class Ec2Error extends AgentError {
  readonly ec2Code: string;

  constructor(action: string, { status, text }: FetchResult) {
    const code = errorOf(text, "Code");
    // This message can quote the signed request, and with it the session token.
    const message = code === "SignatureDoesNotMatch" ? "Check the access key." : errorOf(text, "Message");
    const reason = code === "" ? "an unexpected response" : `${code}: ${message.slice(0, QUOTED_CHARACTERS)}`;
    super("generic", `EC2 answered ${action} with ${status}, ${reason}`);
    this.ec2Code = code;
  }
}

function errorOf(text: string, member: "Code" | "Message"): string {
  return textAt(parseXml(text), `Errors/Error/${member}`);
}

function isBusy({ status, text }: FetchResult): boolean {
  return status >= 500 || status === 429 || (status >= 400 && TRANSIENT.includes(errorOf(text, "Code")));
}

/** A context whose requests time out soon, and have no time left for a retry. */
export function briefContext(ctx: RequestContext): RequestContext {
  const params = { ...ctx.params, answerTimeout: Math.min(ctx.params.answerTimeout, BRIEF_TIMEOUT_MS) };
  return { fetch: ctx.fetch, sleep: ctx.sleep, params, remainingMs: () => 0 };
}

/** Opens a session of IMDSv2, and returns a reader of its paths. */
export async function openMetadata(ctx: RequestContext, endpoint: string): Promise<(path: string) => Promise<string>> {
  const request = async (path: string, options: FetchOptions): Promise<string> => {
    // Never through the proxy, which would reach the metadata service of its own instance.
    const send = () => ctx.fetch(`${endpoint}/latest/${path}`, { ...options, timeoutMs: ctx.params.answerTimeout });
    const { status, text } = await retryWhileBusy(ctx, send);
    if (status === 200) return text.trim();
    throw new AgentError("generic", `The metadata service answered ${path} with ${status}. Give the instance a role.`);
  };

  const token = await request("api/token", {
    method: "PUT",
    headers: { "x-aws-ec2-metadata-token-ttl-seconds": "300" },
  });
  return (path) => request(path, { headers: { "x-aws-ec2-metadata-token": token } });
}

/** The credentials are read at each call, so they are never outdated, and never stored. */
async function roleCredentials(ctx: Context, endpoint: string): Promise<Credentials> {
  const read = await openMetadata(ctx, endpoint);
  const roles = "meta-data/iam/security-credentials/";
  const role = await read(roles);
  const found = /^[\w+=,.@-]+$/.test(role) ? parseJson(await read(roles + role)) : undefined;

  if (!matchesSchema(RoleCredentials, found))
    throw new AgentError("generic", "The metadata service has no credentials. Check the role of the instance.");
  return { accessKeyId: found.AccessKeyId, secretAccessKey: found.SecretAccessKey, sessionToken: found.Token };
}

export class Api {
  readonly #ctx: RequestContext;
  readonly #credentials: Credentials;
  /** How far the clock of AWS is ahead of this machine's. */
  #skewMs = 0;

  constructor(ctx: RequestContext, credentials: Credentials) {
    this.#ctx = ctx;
    this.#credentials = credentials;
  }

  /** The client for requests that must not hold up a fence. */
  get brief(): Api {
    return new Api(briefContext(this.#ctx), this.#credentials);
  }

  /** Returns the root element of the response. */
  async call(action: string, fields: Readonly<Record<string, string>>): Promise<XmlElement> {
    const body = `${new URLSearchParams({ Action: action, Version: VERSION, ...fields })}`;
    const send = () => retryWhileBusy(this.#ctx, () => this.#send(body), isBusy);
    let response = await send();

    // A wrong clock must not prevent fencing.
    const skewMs = Date.parse(response.headers["date"] ?? "") - Date.now();
    if (response.status >= 400 && Math.abs(skewMs - this.#skewMs) > MAX_SKEW_MS) {
      this.#skewMs = skewMs;
      response = await send();
    }

    const root = parseXml(response.text);
    if (response.status === 200 && root?.name === `${action}Response`) return root;
    throw new Ec2Error(action, response);
  }

  async #send(body: string): Promise<FetchResult> {
    const { region, endpoint = `https://ec2.${region}.amazonaws.com`, answerTimeout } = this.#ctx.params;
    const request = { host: new URL(endpoint).host, region, body, timeMs: Date.now() + this.#skewMs };
    const headers = await signedHeaders(request, this.#credentials);
    return await this.#ctx.fetch(`${endpoint}/`, {
      method: "POST",
      headers,
      body,
      timeoutMs: answerTimeout,
      ...proxyOption(this.#ctx.params),
    });
  }
}

export async function connect(ctx: Context): Promise<Api> {
  const { accessKeyId, secretAccessKey, sessionToken, metadataEndpoint } = ctx.params;
  if (accessKeyId !== undefined && secretAccessKey !== undefined && metadataEndpoint === undefined)
    return new Api(ctx, { accessKeyId, secretAccessKey, sessionToken });
  if (accessKeyId === undefined && secretAccessKey === undefined && metadataEndpoint !== undefined)
    return new Api(ctx, await roleCredentials(ctx, metadataEndpoint));
  throw new AgentError("not-configured", "Set either metadataEndpoint, or accessKeyId and secretAccessKey.");
}

// Mocks of the Query API of EC2, which verifies signatures, and of the instance metadata service (IMDSv2). After the
// AWS references.

import { createHash, createHmac } from "node:crypto";
import type { FetchResult } from "systole/sdk";
import type { ReceivedRequest } from "systole/sdk/testing";
import { Outlets } from "systole/testing";

export const EC2_KEY = { accessKeyId: "AKIAMADEUP0000000001", secretAccessKey: "made/up+secret/of/a/user" };
export const EC2_ROLE = {
  accessKeyId: "ASIAMADEUP0000000002",
  secretAccessKey: "made/up+secret/of/a/role",
  sessionToken: "made/up+session/token==",
};

type Answer = Partial<FetchResult>;

export interface Instance {
  readonly id: string;
  name: string;
  /** Overrides the state that follows from its outlet. */
  state?: string | undefined;
  reason?: string;
  /** A stop ends after this many further requests. */
  stopsIn?: number;
}

const CODES: Readonly<Record<string, number>> = {
  pending: 0,
  running: 16,
  "shutting-down": 32,
  terminated: 48,
  stopping: 64,
  stopped: 80,
};
const VALIDITY_MS = 5 * 60_000;

const escaped = (text: string) => text.replace(/&/g, "&amp;").replace(/</g, "&#60;");
const tag = (name: string, ...content: readonly string[]) => `<${name}>${content.join("\n")}</${name}>`;
const stateTag = (name: string, state: string) => tag(name, tag("code", `${CODES[state]}`), tag("name", state));

function refusal(status: number, code: string, message = "Refused by the mock."): Answer {
  const error = tag("Error", tag("Code", code), tag("Message", escaped(message)));
  return { status, text: `<?xml version="1.0"?>\n${tag("Response", tag("Errors", error), tag("RequestID", "1"))}` };
}

function success(action: string, ...content: readonly string[]): Answer {
  const root = `${action}Response`;
  const head = `<?xml version="1.0" encoding="UTF-8"?>\n<${root} xmlns="http://ec2.amazonaws.com/doc/2016-11-15/">`;
  return { text: `${head}<requestId>1</requestId>${content.join("")}</${root}>` };
}

export class FakeEc2 {
  readonly outlets: Outlets;
  readonly instances: readonly Instance[];
  /** The fields of each StopInstances. */
  readonly stops: Record<string, string>[] = [];
  readonly #region: string;
  /** How many of the next requests are throttled. */
  throttled = 0;
  /** How far its clock is ahead. */
  skewMs = 0;
  knowsSkipOsShutdown = true;
  hasRole = true;
  knowsDryRun = true;
  mayStop = true;
  /** The instance that asks the metadata service. */
  callerId: string | undefined;
  /** The instances of a disrupted zone. They cannot be described, and nothing can without an ID. */
  readonly disrupted = new Set<string>();
  /** Instances that are searched for one page. Filters apply afterwards, so a page can be empty. */
  pageSize = 1_000;

  constructor(region: string, instances: Readonly<Record<string, string>>) {
    this.#region = region;
    this.outlets = new Outlets(Object.keys(instances));
    this.instances = Object.entries(instances).map(([id, name]) => ({ id, name }));
  }

  readonly respond = (request: ReceivedRequest): Answer => {
    const date = new Date(Date.now() + this.skewMs).toUTCString();
    return { headers: { date, "content-type": "text/xml" }, ...(this.#rejection(request) ?? this.#act(request)) };
  };

  /** The metadata service. */
  readonly metadata = ({ method, url, headers }: ReceivedRequest): Answer => {
    if (url.pathname === "/latest/api/token")
      return method === "PUT" && headers["x-aws-ec2-metadata-token-ttl-seconds"]
        ? { text: "imds-token" }
        : { status: 400 };
    if (headers["x-aws-ec2-metadata-token"] !== "imds-token") return { status: 401 };

    if (url.pathname === "/latest/meta-data/instance-id" && this.callerId) return { text: this.callerId };

    const roles = "/latest/meta-data/iam/security-credentials/";
    if (!this.hasRole) return { status: 404 };
    if (url.pathname === roles) return { text: "cluster-node" };
    if (url.pathname !== `${roles}cluster-node`) return { status: 404 };
    const { accessKeyId, secretAccessKey, sessionToken } = EC2_ROLE;
    const credentials = {
      Code: "Success",
      AccessKeyId: accessKeyId,
      SecretAccessKey: secretAccessKey,
      Token: sessionToken,
    };
    return { text: JSON.stringify(credentials) };
  };

  #rejection({ method, url, headers, body }: ReceivedRequest): Answer | undefined {
    const form = /^AWS4-HMAC-SHA256 Credential=(\w+)\/(\S+), ?SignedHeaders=(\S+), ?Signature=(\w+)$/;
    const [, id, scope = "", names = "", signature] = form.exec(headers["authorization"] ?? "") ?? [];
    const key = [EC2_KEY, EC2_ROLE].find(({ accessKeyId }) => accessKeyId === id);
    const [time = "", token] = [headers["x-amz-date"], headers["x-amz-security-token"]];
    if (key === undefined || token !== (key === EC2_ROLE ? EC2_ROLE.sessionToken : undefined))
      return refusal(401, "AuthFailure");
    if (scope !== `${time.slice(0, 8)}/${this.#region}/ec2/aws4_request` || !names.split(";").includes("host"))
      return refusal(401, "AuthFailure");

    const digest = (text: string) => createHash("sha256").update(text).digest("hex");
    const fields = names
      .split(";")
      .sort()
      .map((name) => `${name}:${name === "host" ? url.host : headers[name]}`);
    const canonical = [method, url.pathname, url.search.slice(1), ...fields, "", names, digest(body)].join("\n");
    const chain = [...scope.split("/"), `AWS4-HMAC-SHA256\n${time}\n${scope}\n${digest(canonical)}`];
    let mac = Buffer.from(`AWS4${key.secretAccessKey}`);
    for (const text of chain) mac = createHmac("sha256", mac).update(text).digest();
    if (mac.toString("hex") !== signature) return refusal(403, "SignatureDoesNotMatch", `Expected: ${canonical}`);

    const signedMs = Date.parse(time.replace(/^(....)(..)(..)T(..)(..)/, "$1-$2-$3T$4:$5:"));
    if (!(Math.abs(Date.now() + this.skewMs - signedMs) <= VALIDITY_MS)) return refusal(400, "RequestExpired");
    if (this.throttled <= 0) return undefined;
    this.throttled -= 1;
    return refusal(503, "RequestLimitExceeded", "Request limit exceeded.");
  }

  #stateOf({ id, state, stopsIn = 0 }: Instance): string {
    return state ?? (stopsIn > 0 ? "stopping" : this.outlets.reportedPower(id) === "on" ? "running" : "stopped");
  }

  #act({ body }: ReceivedRequest): Answer {
    for (const instance of this.instances) {
      if (instance.stopsIn === 1) this.outlets.switch(instance.id, "off");
      instance.stopsIn = Math.max(0, (instance.stopsIn ?? 0) - 1);
    }

    const fields = Object.fromEntries(new URLSearchParams(body));
    const { Action: action = "", "InstanceId.1": id } = fields;
    const instance = this.instances.find((one) => one.id === id);
    if (id !== undefined && instance === undefined) return refusal(400, "InvalidInstanceID.NotFound");
    if (id !== undefined && "MaxResults" in fields) return refusal(400, "InvalidParameterCombination");
    if (action === "StopInstances" && !this.mayStop) return refusal(403, "UnauthorizedOperation");
    if (fields["DryRun"] === "true" && this.knowsDryRun) return refusal(412, "DryRunOperation");

    const isDisrupted = id === undefined ? this.disrupted.size > 0 : this.disrupted.has(id);
    if (action === "DescribeInstances" && isDisrupted) return refusal(503, "Unavailable");
    if (action === "DescribeInstances") return this.#describe(instance ? [instance] : this.instances, fields);
    if (instance === undefined || !["StopInstances", "StartInstances"].includes(action))
      return refusal(400, "InvalidAction");
    return this.#switch(instance, action, fields);
  }

  #switch(instance: Instance, action: string, fields: Record<string, string>): Answer {
    const before = this.#stateOf(instance);
    const isStop = action === "StopInstances";
    if ("SkipOsShutdown" in fields && !this.knowsSkipOsShutdown) return refusal(400, "UnknownParameter");
    if (!["running", "stopped", isStop ? "stopping" : "pending"].includes(before))
      return refusal(400, "IncorrectInstanceState");
    if (this.outlets.faults.refuses) return refusal(400, "OperationNotPermitted", "The instance has stop protection.");

    if (isStop) this.stops.push(fields);
    if (isStop && before === "running") instance.stopsIn = 2;
    if (!isStop && before === "stopped") this.outlets.switch(instance.id, "on");
    const states = stateTag("currentState", this.#stateOf(instance)) + stateTag("previousState", before);
    return success(action, tag("instancesSet", tag("item", tag("instanceId", instance.id), states)));
  }

  #describe(all: readonly Instance[], fields: Record<string, string>): Answer {
    const from = Number(fields["NextToken"]?.replace("page&", "") ?? 0);
    const until = from + Math.min(this.pageSize, Number(fields["MaxResults"] ?? this.pageSize));
    const wanted = fields["Filter.1.Name"] === "tag:Name" ? (fields["Filter.1.Value.1"] ?? "") : "*";
    const pattern = new RegExp(`^${wanted.replace(/[^\w*]/g, "\\$&").replaceAll("*", ".*")}$`);

    const page = all.slice(from, until).filter(({ name }) => pattern.test(name));
    const reservations = page.map((instance) => tag("item", "<groupSet/>", tag("instancesSet", this.#item(instance))));
    const next = until < all.length ? tag("nextToken", escaped(`page&${until}`)) : "";
    return success("DescribeInstances", tag("reservationSet", ...reservations), next);
  }

  #item(instance: Instance): string {
    const pair = (key: string, value: string) => tag("item", tag("key", key), tag("value", escaped(value)));
    return tag(
      "item",
      tag("instanceId", instance.id),
      tag("monitoring", tag("state", "disabled")),
      stateTag("instanceState", this.#stateOf(instance)),
      instance.reason === undefined ? "" : tag("stateReason", tag("code", instance.reason)),
      tag("tagSet", pair("Schedule", "stopped"), pair("Name", instance.name)),
    );
  }
}

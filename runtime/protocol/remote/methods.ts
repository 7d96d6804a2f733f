// The requests that a remote node's daemon and its owner, the member that holds its connection, make of each other.

import type { TObject, TProperties } from "typebox";
import * as Type from "typebox";
import { Compile } from "typebox/schema";
import { CIB_LIMITS } from "../../kernel/limits.ts";
import { memoize } from "../../kernel/objects.ts";
import { STRAY_QUESTIONS, strayFindingSchema } from "../../model/records/preflight/strays.ts";
import type { PreflightFinding } from "../../model/records/preflight/suppliers.ts";
import { filesRequestSchema, surveySchema } from "../../model/records/preflight/survey.ts";
import { closed } from "../../model/values/schema.ts";
import { TAKES_NAME_CAUSE } from "../../services/calls.ts";
import { attributeValue, type Infer, id, onlyTrue, text, value } from "../../services/wire/fields.ts";
import { bundleSchema, sha512, trialSchema } from "../peer/bundle.ts";
import { contentSchema, digestSchema } from "../peer/files.ts";
import { OUTPUT_LIMITS, outputQuerySchema, outputsSchema } from "../peer/output.ts";
import { preflightRequest, preflightResponse, surveyCallSchema } from "../peer/readiness.ts";

/** The limits on the attributes of one remote node, so that it cannot fill the CIB. */
export const ATTRIBUTE_LIMITS = { count: 1_024, valueCharacters: 16_384, totalCharacters: 256 * 1024 } as const;

/** The longest wait of the method `addresses`. It only limits how long the request of a lost owner stays open. */
export const ADDRESS_WAIT_MS = 60_000;

const MAX_TOOL_WORDS = 256;

const preflightParams = {
  ...preflightRequest,
  isRunning: Type.Optional(Type.Boolean()),
  files: Type.Optional(Type.Enum(["round", "trial"])),
};
const lack = {
  cause: Type.Optional(Type.Enum(["file", "address", "interface", "service", "name", "local"])),
  path: Type.Optional(value),
  addresses: Type.Optional(Type.Array(value, { maxItems: 64 })),
};
const detailedPreflightSchema = Type.Union([
  Type.Literal("ready"),
  closed({ unknown: value, needsStart: Type.Optional(Type.Boolean()), ...lack }),
  closed({ notReady: value, ...lack }),
]);

const resource = Type.String({ minLength: 1, maxLength: CIB_LIMITS.idCharacters });
const optionalValue = { value: Type.Optional(value) };
const write = { name: id, value: attributeValue };

/** A list instead of an object, because users choose the names, and some are not valid as keys. */
export const pairsSchema = Type.Array(closed({ name: Type.String(), value: Type.String() }));

const METHODS = {
  // Served by the owner.
  nodes: {
    params: { resource },
    result: {
      nodes: Type.Array(
        Type.Object({
          name: Type.String(),
          online: Type.Boolean(),
          remote: onlyTrue,
          maintenance: onlyTrue,
          lostAtMs: Type.Optional(Type.Number()),
        }),
      ),
    },
  },
  instances: {
    params: { resource },
    result: {
      instances: Type.Array(
        Type.Object({ instance: Type.String(), node: Type.String(), role: Type.Enum(["running", "promoted"]) }),
      ),
    },
  },
  attribute: { params: { node: Type.String({ maxLength: CIB_LIMITS.idCharacters }), name: id }, result: optionalValue },
  /** Reads the value that the instances of a resource share in the CIB. */
  record: { params: { resource }, result: optionalValue },
  /**
   * Replaces a resource's shared record if it has the expected value. It may be repeated with the same token. It
   * reports an error as `problem`, so a failed request means that it has not run.
   */
  "replace-record-once": {
    params: { resource, expected: Type.Optional(value), value, token: id, isRepeated: onlyTrue },
    result: { isReplaced: Type.Boolean(), problem: Type.Optional(Type.String()) },
  },
  secret: { params: { name: id, resource }, result: { secret: Type.String() } },
  /** The content of a resource's file. Absent if no member has it. */
  content: { params: { resource, digest: digestSchema }, result: { content: Type.Optional(contentSchema) } },
  /** What the daemon in a replica's container needs. Absent if the resource is no such container. */
  replica: {
    params: { resource },
    result: {
      access: Type.Optional(closed({ node: Type.String(), port: Type.Integer(), key: Type.String() })),
    },
  },
  bundle: { params: { sha512 }, result: { bytes: Type.Optional(bundleSchema) } },
  /**
   * Runs one of Pacemaker's tools. The daemon applies the `writes` of transient attributes itself. In `pending` it
   * names its earlier writes that the CIB may not show yet.
   */
  tool: {
    params: {
      name: id,
      args: Type.Array(value, { maxItems: MAX_TOOL_WORDS }),
      resource: Type.Optional(resource),
      pending: Type.Array(closed(write), { maxItems: ATTRIBUTE_LIMITS.count }),
    },
    result: {
      /** Absent if the call needs a process of its own. */
      code: Type.Optional(Type.Integer()),
      out: Type.String(),
      err: Type.String(),
      writes: Type.Array(closed({ ...write, dampeningMs: Type.Number({ minimum: 0 }) })),
    },
  },

  // Served by the daemon.
  /** Waits until the node's addresses have another digest. They are absent if the wait has ended first. */
  addresses: {
    params: { digest: text },
    result: { digest: text, addresses: Type.Optional(Type.Array(closed({ device: id, address: id }))) },
  },
  /** Announces virtual IPs to the node's neighbours. */
  announce: { params: { addresses: Type.Array(id) }, result: { isSent: Type.Boolean() } },
  /** Reads the output of services, and the journals of their `units`. */
  output: {
    params: {
      query: outputQuerySchema,
      units: Type.Optional(Type.Array(closed({ resource, unit: value }), { maxItems: OUTPUT_LIMITS.instances })),
    },
    result: { outputs: outputsSchema },
  },
  /** Runs a preflight check. */
  "detailed-preflight": {
    params: preflightParams,
    result: {
      ...preflightResponse,
      result: detailedPreflightSchema,
      editedFiles: Type.Optional(Type.Array(value, { maxItems: 64 })),
    },
  },
  /** Looks for a copy of a service that runs although the cluster has not started it there. */
  stray: { params: { ...preflightRequest, scope: Type.Enum(STRAY_QUESTIONS) }, result: strayFindingSchema.properties },
  /** Lists a resource's data paths and files. */
  "detailed-survey": {
    params: { ...surveyCallSchema.properties, files: Type.Optional(filesRequestSchema) },
    result: { survey: Type.Optional(surveySchema) },
  },
  /** Tries a plugin version before the cluster switches to it. */
  proof: { params: trialSchema.properties, result: { good: Type.Boolean(), text } },
} satisfies Record<string, { readonly params: TProperties; readonly result: TProperties }>;

export type LinkMethod = keyof typeof METHODS;
export type LinkParams<Method extends LinkMethod> = Infer<TObject<(typeof METHODS)[Method]["params"]>>;
export type LinkResult<Method extends LinkMethod> = Infer<TObject<(typeof METHODS)[Method]["result"]>>;

export function isLinkMethod(name: string): name is LinkMethod {
  return Object.hasOwn(METHODS, name);
}

/** Compiled on first use. */
const validatorOf = memoize((members: TProperties) => Compile(closed(members)));

export function isLinkParams<Method extends LinkMethod>(method: Method, params: unknown): params is LinkParams<Method> {
  return validatorOf(METHODS[method].params).Check(params);
}

export function isLinkResult<Method extends LinkMethod>(method: Method, result: unknown): result is LinkResult<Method> {
  return validatorOf(METHODS[method].result).Check(result);
}

/** The finding in the form that the caller accepts. An owner below `FEATURES.nameCauses` gets no cause `name`. */
export function findingFor({ meta }: LinkParams<"detailed-preflight">, finding: PreflightFinding): PreflightFinding {
  if (finding.result === "ready" || TAKES_NAME_CAUSE in meta) return finding;
  const { cause, ...result } = finding.result;
  return cause === "name" ? { ...finding, result } : finding;
}

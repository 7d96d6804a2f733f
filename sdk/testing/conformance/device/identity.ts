// The scenario for `identity`, by which a node detects a target that belongs to another machine.
//
// ../harness.ts defines the kit's terms, such as `enter`, evidence and `truth`.

import { formatCall } from "../capability-call.ts";
import { recordEvidence, violation } from "../evidence.ts";
import { NotChecked } from "../finding.ts";
import { messageOf } from "../harness.ts";
import type { Scenarios } from "./harness.ts";

/**
 * Matches a UUID that the reply labels as such, because request ids have the same form. A UUID of only zeros or only Fs
 * is unset, and does not match.
 */
const NAMED_UUID = /\buuid\W+(?![0-]{36}|[f-]{36})[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}/i;

export const IDENTITY_SCENARIOS = {
  async "identifies-the-machine"(enter) {
    const { spec, harness, victim, truth } = enter();
    const { identity } = spec;
    if (identity === undefined) return;

    const { call, outcome } = await harness.call("identity", identity, (ctx) => spec.identity?.(victim, ctx));
    if ("error" in outcome) throw new NotChecked(`\`identity\` fails in this world: ${messageOf(outcome.error)}`);

    for (const [name, known] of Object.entries(truth?.identity?.(victim) ?? {})) {
      const reported: unknown = Reflect.get(Object(outcome.answer), name);
      if (reported !== known)
        throw violation(`\`identity\` returned the ${name} ${reported}, and not ${known}`, identity);
    }
    if (["uuid", "hostName"].some((name) => Reflect.get(Object(outcome.answer), name))) return recordEvidence();

    const request = call.requests.find(({ reply }) => NAMED_UUID.test(reply?.text ?? ""));
    if (request === undefined) return;

    const seen = `\`identity\` returned neither \`uuid\` nor \`hostName\`, although \`${formatCall(request)}\` answered with a UUID`;
    throw violation(seen, identity);
  },
} satisfies Scenarios;

// The queries of the configuration's history.

import * as Type from "typebox";
import { splitWho } from "../../client/caller.ts";
import { diffWithout, type RedactedDiff } from "../../client/change/redacted-diff.ts";
import { type HistoryEntry, readDocument } from "../../client/cib/history.ts";
import { formatVersion } from "../../kernel/cib/version.ts";
import { joinLines, plainText } from "../../model/one-line.ts";
import { closed } from "../../model/values/schema.ts";
import { hasCode } from "../../os/errors.ts";
import { defineQuery } from "./query.ts";

export type PastChange = ReturnType<typeof pastChange>;

export function pastChange({ number, version, who, why, epochMs }: HistoryEntry) {
  const reason = plainText(joinLines(why));
  return { number, epochMs, version: formatVersion(version), reason, ...splitWho(plainText(who)) };
}

/** Newest first. */
export const changes = defineQuery(closed({}), async (cluster) =>
  (await cluster.cib.history()).map(pastChange).reverse(),
);

/** `unavailable`: why the history cannot rebuild the configurations around the change. */
export const changeDiff = defineQuery(
  closed({ number: Type.Integer({ minimum: 1, maximum: Number.MAX_SAFE_INTEGER }) }),
  async ({ connection }, { number }): Promise<RedactedDiff | { readonly unavailable: string }> => {
    try {
      const before = await readDocument(connection, number - 1);
      // The node has redacted both by the agents' declarations.
      return diffWithout(new Set(), { before, after: await readDocument(connection, number) });
    } catch (error) {
      if (hasCode(error, "not-found")) return { unavailable: error.message };
      throw error;
    }
  },
);

// Converts the notify scripts of an instance or a sync group to parameters of the agent script-notify.

import { given } from "../../../kernel/objects.ts";
import { shellWords } from "../../../model/command-line.ts";
import { taken, unneeded } from "../findings.ts";
import type { CheckContext } from "./checks.ts";
import { judgeScript } from "./scripts.ts";
import { type Statement, statementsNamed } from "./statements.ts";

/** The parameters of one resource. */
export type Notifier = Readonly<Record<string, string>>;

const PARAMETERS = {
  notify_master: "onMaster",
  notify_backup: "onBackup",
  notify_fault: "onFault",
  notify_stop: "onStop",
  notify: "onChange",
} as const;

/** One notifier for each user that runs scripts. For a group, `priority` is 0, which is what keepalived passes. */
export function notifiersOf({ words, block }: Statement, priority: number, context: CheckContext): Notifier[] {
  const { report } = context;
  const subject = shellWords(words[0] === "vrrp_instance" ? "INSTANCE" : "GROUP", words[1] ?? "");
  const byUser = new Map<string | undefined, Notifier>();

  for (const [keyword, parameter] of Object.entries(PARAMETERS)) {
    const [statement, ...repeated] = statementsNamed(block, keyword);
    if (statement === undefined) continue;
    for (const later of repeated) report.judge(later, unneeded(`keepalived uses only the first ${keyword}.`));

    const [, text = "", ...owner] = statement.words;
    const { script, judgement } = judgeScript(text, owner, context);
    report.judge(statement, judgement ?? taken(`This is "${parameter}" of the agent script-notify.`));
    if (script === undefined) continue;

    const { command, user } = script;
    const values =
      keyword === "notify"
        ? { [parameter]: `${command} ${subject}`, priority: `${priority}` }
        : { [parameter]: command };
    byUser.set(user, { ...given({ user }), ...byUser.get(user), ...values });
  }
  return [...byUser.values()];
}

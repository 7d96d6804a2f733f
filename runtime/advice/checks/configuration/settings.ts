// Finds the settings that do not work as they are written. These checks are quick enough for every status.

import { childNamed, type Element } from "../../../kernel/cib/element.ts";
import { configurationAt } from "../../../model/cib/configuration.ts";
import type { Moment } from "../../../model/cib/moment.ts";
import { type CloneMeta, cloneMetaProblems, promotionProblems } from "../../../model/clone-requirements.ts";
import { cycleWarnings } from "../../../model/order-cycles.ts";
import { shutdownLockTexts } from "../../../model/records/shutdown-lock.ts";
import type { Problem } from "../../../model/status/problem-schema.ts";
import type { PluginsStatus } from "../../../model/status/schema.ts";
import type { Steps } from "../../../model/steps.ts";
import { statefulWarnings } from "../../../model/unfenced.ts";
import { problem } from "../../table.ts";
import { ineffectiveSettings } from "./ineffective.ts";
import { unusedSettings } from "./unused.ts";

export function* settingProblems(cib: Element, moment: Moment, plugins: PluginsStatus | undefined): Steps<Problem[]> {
  const written = childNamed(cib, "configuration") ?? cib;
  const ineffective = new Set((yield* ineffectiveSettings(written)).map(({ text }) => text));
  const cycles = yield* cycleWarnings(written);

  const configuration = configurationAt(cib, moment);
  return [
    ...[...ineffective].map((text) => problem("setting-ineffective", text)),
    ...unusedSettings(configuration).map((text) => problem("setting-unused", text)),
    ...shutdownLockTexts(cib, configuration, moment.nowEpochSeconds).map((text) => problem("shutdown-lock", text)),
    ...cycles.map((text) => problem("order-cycle", text)),
    ...statefulWarnings(cib).map((text) => problem("unfenced-stateful", text)),
    ...cloneMetaProblems(configuration, cloneNeeds(plugins)).map((text) => problem("clone-meta-missing", text)),
    ...promotionProblems(configuration).map((text) => problem("not-promotable", text)),
  ];
}

/** The clone options that each plugin in use needs, by plugin. */
function cloneNeeds(plugins: PluginsStatus | undefined): ReadonlyMap<string, CloneMeta> {
  return new Map(plugins?.used.flatMap(({ plugin, cloneMeta }) => (cloneMeta ? [[plugin, cloneMeta]] : [])));
}

// Answers the alerts' queries about the problems of the cluster and of each member, and stores their list of problems.

import { ownProblems } from "../../advice/status/status-of-report.ts";
import { withRedactedTexts } from "../../client/redacted.ts";
import { given } from "../../kernel/objects.ts";
import { FEATURES } from "../../kernel/release.ts";
import { privateNameRedactor } from "../../model/records/preflight/private-names.ts";
import { MAX_READINESS_CHARACTERS, type Readiness } from "../../model/status/readiness-schema.ts";
import type { ObserverScope } from "../../node/observers.ts";
import type { ProblemFile } from "../../node/store/problem-file.ts";
import type { Findings } from "../../services/alerts/problems/findings.ts";
import type { ReadinessServiceDeps } from "./readiness.ts";

export interface ProblemObserverDeps extends Omit<ReadinessServiceDeps, "onChange"> {
  readonly problemFile: Pick<ProblemFile, "save">;
}

export function observeProblems(scope: ObserverScope, deps: ProblemObserverDeps, readiness: () => Readiness): void {
  const { host, problemFile, redactor } = deps;

  // Only the node itself knows the secrets that its problems may quote.
  scope.serve(host.rpc, "problems", async () => {
    const report = await deps.report();
    const problems = ownProblems(report);
    return problems.length === 0
      ? { problems }
      : withRedactedTexts({ problems }, await redactor.textRedactor(report.cib));
  });
  scope.listen({
    problemsChanged: (entries) => problemFile.save(entries),
    async problemsWanted(id) {
      host.announce({ type: "problems", id, ...(await findProblems(scope, deps, readiness)) });
    },
  });
}

async function findProblems(scope: ObserverScope, deps: ProblemObserverDeps, readiness: () => Readiness) {
  const { host, config, jobs, redactor } = deps;
  const answering =
    host.standing?.view.members.filter(({ featureLevel }) => featureLevel >= FEATURES.problemList) ?? [];
  const members = await Promise.all(
    config.nodes.map(async ({ id, name }) => {
      const answer = answering.some((one) => one.id === id) ? await host.rpc.call(id, "problems", {}) : undefined;
      return { node: name, ...given({ problems: answer?.problems }) };
    }),
  );

  const { cib, ...report } = { ...(await deps.report()), readiness: readiness() };
  const findings: Findings = await jobs.run({ name: "problems", params: [report, members] }, cib, scope.signal);
  if (findings.found.length === 0) return findings;

  // The texts are truncated after the redaction, which must see each secret whole.
  const [redact, hide] = [await redactor.textRedactor(cib), privateNameRedactor(cib)];
  const clean = (text: string) => hide(redact(text)).slice(0, MAX_READINESS_CHARACTERS);
  const found = findings.found.map((one) => ({ ...one, title: clean(one.title), text: clean(one.text) }));
  return { ...findings, found };
}

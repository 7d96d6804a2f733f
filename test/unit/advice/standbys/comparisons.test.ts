// Which differences between the files of two nodes are faults, which are only shown, and which are none.
//
// A survey lists the files of a service on one node. A stray file lies in a surveyed directory, but no declaration or
// configuration names it.

import assert from "node:assert/strict";
import { test } from "node:test";
import { assess } from "../../../../runtime/advice/forecast/assess.ts";
import { evidenceLines } from "../../../../runtime/advice/forecast/readiness-evidence.ts";
import { formatMetrics } from "../../../../runtime/advice/metrics/metrics.ts";
import { Comparisons, fileFaults } from "../../../../runtime/advice/standbys/comparisons.ts";
import { fileDifferences } from "../../../../runtime/advice/standbys/file-differences.ts";
import { knownFaults } from "../../../../runtime/advice/standbys/known-faults.ts";
import { applyEdits } from "../../../../runtime/kernel/cib/edits.ts";
import { childNamed } from "../../../../runtime/kernel/cib/element.ts";
import { privateNameRedactor } from "../../../../runtime/model/records/preflight/private-names.ts";
import type { DataLocation, NamedIdentity, SurveyedFile } from "../../../../runtime/model/records/preflight/survey.ts";
import { basisOf, type NodeResult, resultEdits } from "../../../../runtime/model/records/proofs.ts";
import { createCibRedactor } from "../../../../runtime/model/secrets.ts";
import { runToCompletion } from "../../../../runtime/model/steps.ts";
import { pairs } from "../../options/configuration.ts";
import { location, lossOf, observedSnapshot, service, settledCluster } from "../forecast/fixtures.ts";
import { comparedCib, file, LOCAL, MOMENT, withFiles } from "./fixtures.ts";

const MAIN = file("/etc/main");
const EDITED = file("/etc/main", { digest: "edited" });
const GONE: SurveyedFile = { path: "/etc/main", kind: "configuration", state: "missing" };
const SITE = file("/etc/site");
const ROOT: SurveyedFile = { path: "/www", kind: "content", state: "present", isDirectory: true };
const PAGE = file("/www/page", { kind: "content" });
const PROGRAM = file("/usr/bin/db", { kind: "program" });
/** A directory that is too large to list, so that only the number of its files is known. */
const tree = (present: number) => ({ ...ROOT, digest: `${present}`, summary: { present, named: present } });
const strayTree = (present: number) => ({ ...tree(present), summary: { present, named: 0 } });
const ETC: SurveyedFile = { path: "/etc", kind: "configuration", state: "present", isDirectory: true };
const COPY = file("/etc/main.2026", { isUnnamed: true });

type Files = SurveyedFile[];
/**
 * The expected differences as "severity code node path", the files of n1 (active) and n2 (standby), and the paths whose
 * differences the operator has accepted.
 */
const CASES: Record<string, [expected: string, active: Files, standby: Files, accepted?: string[]]> = {
  equal: ["", [MAIN, ROOT, PAGE], [MAIN, ROOT, PAGE]],
  "missing on both": ["", [GONE], [GONE]],
  "not examined": ["", [MAIN], [{ ...GONE, state: "unknown" }]],
  "damaged data": ["fault damaged n2 /db/1", [MAIN], [MAIN, file("/db/1", { kind: "damaged" })], ["/db"]],
  edited: ["difference content n2 /etc/main", [MAIN], [EDITED]],
  "another mode": ["difference access n2 /etc/main", [MAIN], [{ ...MAIN, access: "0664 root:root" }]],
  accepted: ["accepted content n2 /etc/main", [MAIN], [EDITED], ["/etc"]],
  "accepted, but missing": ["fault missing n2 /etc/main", [MAIN], [GONE], ["/etc"]],
  "missing, with its includes": ["fault missing n2 /etc/main", [MAIN, SITE], [GONE]],
  emptied: ["fault empty n2 /etc/main", [MAIN], [{ ...EDITED, state: "empty" }]],
  locked: ["fault unreadable n2 /etc/main", [MAIN], [{ ...GONE, state: "unreadable" }]],
  "readable through an ACL": ["", [{ ...MAIN, state: "unreadable" }], [{ ...MAIN, state: "unreadable" }]],
  "the same, and missing": ["fault missing n2 /etc/main", [{ ...MAIN, state: "unreadable" }], [GONE]],
  "a directory that was not entered": ["", [ROOT, PAGE], [ROOT]],
  "an emptied program": ["fault empty n2 /usr/bin/db", [PROGRAM], [{ ...PROGRAM, state: "empty", digest: "" }]],
  "a file of the package": ["fault missing n2 /usr/share/db", [PROGRAM, file("/usr/share/db")], [PROGRAM]],
  "a file of another version": [
    "fault missing n2 /etc/site, difference content n2 /usr/bin/db, difference unused n2 /usr/share/db",
    [SITE, PROGRAM, file("/usr/share/db")],
    [{ ...PROGRAM, digest: "older" }],
  ],
  "vanished on the active node": ["fault missing n1 /etc/main", [GONE], [MAIN]],
  "only on the standby": ["difference unused n1 /etc/site", [MAIN], [MAIN, SITE]],
  "no match of a pattern": ["fault missing n2 /etc/site", [MAIN, SITE], [MAIN]],
  "the same beside an accepted file": [
    "accepted content n2 /etc/main, fault missing n2 /etc/site",
    [MAIN, SITE],
    [EDITED],
    ["/etc/main"],
  ],
  "not included": ["difference content n2 /etc/main, difference unused n2 /etc/site", [MAIN, SITE], [EDITED]],
  "a certificate for each node": [
    "accepted content n2 /etc/main, accepted unused n2 /etc/n1, accepted unused n1 /etc/n2",
    [MAIN, file("/etc/n1")],
    [EDITED, file("/etc/n2")],
    ["/etc"],
  ],
  "not in its directory": [
    "difference content n2 /etc/main, fault missing n2 /www/page",
    [MAIN, ROOT, PAGE, file("/www/z")],
    [EDITED, ROOT, file("/www/z")],
  ],
  "no documents": ["fault empty n2 /www", [ROOT, { ...PAGE, isUnnamed: true }], [{ ...ROOT, state: "empty" }]],
  "a missing directory": ["fault missing n2 /www", [ROOT, PAGE], [{ ...ROOT, state: "missing" }]],
  "a smaller tree": ["fault missing n2 /www", [tree(300)], [tree(299)]],
  "a tree that is small enough to list": ["fault missing n2 /www", [tree(300)], [ROOT, PAGE]],
  "a larger tree": ["difference missing n1 /www", [tree(300)], [tree(301)]],
  "a stray file": ["difference missing n2 /etc/main.2026", [ETC, MAIN, COPY], [ETC, MAIN]],
  "nothing but a stray file": ["difference missing n2 /etc/main.2026", [ETC, COPY], [{ ...ETC, state: "empty" }]],
  "an emptied stray file": ["difference empty n2 /etc/main.2026", [COPY], [{ ...COPY, state: "empty" }]],
  "a stray file that differs explains nothing": [
    "difference content n2 /etc/main.2026, fault missing n2 /etc/site",
    [ETC, COPY, SITE],
    [ETC, { ...COPY, digest: "edited" }],
  ],
  "a stray file in a tree": ["difference missing n2 /www", [strayTree(300)], [strayTree(299)]],
  "certificates for each node in one directory": [
    "difference content n2 /etc/main, difference unused n2 /etc/n1, difference unused n1 /etc/n2",
    [ETC, MAIN, file("/etc/n1")],
    [ETC, EDITED, file("/etc/n2")],
  ],
  "a large file": ["difference content n2 /etc/main", [{ ...MAIN, fullDigest: "a" }], [{ ...MAIN, fullDigest: "b" }]],
  "a share that is not mounted": ["fault empty n2 /www", [{ ...ROOT, isShared: true }], [{ ...ROOT, state: "empty" }]],
};

test("each kind of difference has its severity", () => {
  for (const [name, [expected, active, standby, accepted = []]] of Object.entries(CASES)) {
    const found = fileDifferences(
      { node: "n1", keyId: "key", entries: active, extras: [] },
      { node: "n2", keyId: "key", entries: standby, extras: [] },
      { accepted, declared: [], isSymmetric: false, mayUseOthers: false },
    );
    assert.equal(
      found.map(({ severity, code, node, path }) => `${severity} ${code} ${node} ${path}`).join(", "),
      expected,
      name,
    );
  }
});

/** The differences of db as "severity node", followed by "limited" if something could not be compared. */
function outcome(...args: Parameters<typeof comparedCib>): string {
  const [comparison] = new Comparisons(comparedCib(...args), MOMENT, ["n1", "n2"]).of("db");
  assert.ok(comparison);
  const found = comparison.differences.map(({ severity, node }) => `${severity} ${node}`);
  return [...found, ...(comparison.limits.length > 0 ? ["limited"] : [])].join(", ");
}

test("what a node could not see is a limit, and no difference", () => {
  const db = service("db");
  const n1 = { entries: [MAIN, SITE] };
  const incomplete = "A directory is too large.";
  assert.equal(outcome(db, { n1: { ...n1, incomplete }, n2: { entries: [MAIN], incomplete } }), "fault n2, limited");
  assert.equal(outcome(db, { n1 }), "limited");
  assert.equal(outcome(db, { n1, n2: { entries: [MAIN], incomplete: "It timed out." } }), "limited");
  assert.equal(outcome(db, { n1, n2: { entries: [EDITED, SITE], keyId: "next" } }), "limited");
  assert.equal(outcome(db, { n1, n2: { entries: [GONE], keyId: "next" } }), "fault n2, limited");
  assert.equal(outcome(service("db", { maintenance: "true" }), { n1, n2: { entries: [GONE] } }), "limited");
});

test("what is unread is a limit, and a file that the standby's own settings name is needed", () => {
  const db = service("db");
  const unread = { entries: [{ ...MAIN, isUnread: true } as const] };
  const skipped = { entries: [MAIN], extras: [{ ...COPY, state: "unknown" } as const] };
  assert.equal(outcome(db, { n1: unread, n2: unread }), "limited");
  assert.equal(outcome(db, { n1: skipped, n2: skipped }), "limited");
  assert.equal(outcome(db, { n1: { entries: [MAIN], extras: [COPY] }, n2: { entries: [MAIN] } }), "difference n2");

  const n2 = { entries: [EDITED], extras: [{ ...GONE, path: SITE.path }] };
  assert.equal(outcome(db, { n1: { entries: [MAIN, SITE] }, n2 }), "difference n2, fault n2");
});

test("identities are compared where they matter", () => {
  const disk = `<primitive id="fs" class="ocf" provider="systole" type="filesystem">
    ${pairs("instance_attributes", "fs-i", { directory: "/srv", device: "/dev/sdb" })}</primitive>`;
  const db = '<primitive id="db" class="ocf" provider="systole" type="mariadb"/>';
  const grouped = `<group id="all">${disk}${db}</group>`;
  // The identity has the id "1" on n1, and `id` on n2. Returns the code of the first fault, or else the outcome.
  const judged = (resources: string, identity: NamedIdentity, id: string | undefined, data: DataLocation[] = []) => {
    const on = (known: object) => ({ entries: [MAIN], identities: [{ ...identity, ...known }], data });
    const lists = { n1: on({ id: "1" }), n2: on(id === undefined ? {} : { id }) };
    const faults = fileFaults(new Comparisons(comparedCib(resources, lists), MOMENT, ["n1", "n2"]).of("db"));
    return faults[0]?.code ?? outcome(resources, lists);
  };

  const user = { kind: "user", name: "mysql" } as const;
  assert.equal(judged(grouped, user, "1", [LOCAL]), "");
  assert.equal(judged(grouped, user, "2", [LOCAL]), "data-owner");
  assert.equal(judged(grouped, user, undefined, [LOCAL]), "limited");
  assert.equal(judged(db, user, "2", [LOCAL]), "");
  assert.equal(judged(grouped, user, "2"), "difference n2");
  assert.equal(judged(grouped, { ...user, mountPoints: ["/srv"] }, "2"), "data-owner");
  assert.equal(judged(db, { kind: "image", name: "shop" }, "2"), "difference n2");

  const mount = disk.replace('id="fs"', 'id="db"');
  const device = { kind: "device", name: "/dev/sdb" } as const;
  const data: DataLocation[] = [{ path: "/dev/sdb", mountPoint: "/dev/sdb", storage: "unknown" }];
  const outcomes = ["1", "2", "", undefined].map((id) => judged(mount, device, id, data));
  assert.deepEqual(outcomes, ["", "other-filesystem", "other-filesystem", "limited"]);
});

test("readers get the same comparison and proofs without the names in a private directory", () => {
  const key = file("/etc/keys/merger plan", { digest: "1" });
  const n1 = { entries: [MAIN, key], privateDirectories: ["/etc/keys"] };
  const n2 = { entries: [MAIN, { ...GONE, path: key.path }], incomplete: `${key.path} cannot be read.` };
  const cib = comparedCib(service("db"), { n1, n2 });
  const shown = createCibRedactor(childNamed(cib, "configuration") ?? assert.fail(), new Set()).shown(cib);
  const faultsIn = (seen: typeof cib) => fileFaults(new Comparisons(seen, MOMENT, ["n1", "n2"]).of("db"));

  assert.doesNotMatch(JSON.stringify(shown), /merger|plan/);
  assert.match(faultsIn(shown)[0]?.text ?? "", /\/etc\/keys\/\[hidden-1\] is missing/);
  assert.match(faultsIn(cib)[0]?.text ?? "", /merger plan/);
  assert.doesNotMatch(privateNameRedactor(cib)(faultsIn(cib)[0]?.text ?? ""), /merger|plan/);
  assert.deepEqual(basisOf(shown, ["db"], "n1", MOMENT), basisOf(cib, ["db"], "n1", MOMENT));
});

test("damage is a known fault, and unchecked data or a late renewal is a limit", () => {
  const lists = (...more: Files) => ({ n1: { entries: [MAIN] }, n2: { entries: [MAIN, ...more] } });
  const db = service("db");
  const damaged = comparedCib(db, lists({ path: "/db/1", kind: "damaged", state: "missing" }));
  assert.equal(knownFaults(damaged, MOMENT, "db", "n2")[0]?.code, "missing-file");
  assert.equal(outcome(db, lists({ path: "/db", kind: "unchecked", state: "unknown" })), "limited");
  assert.equal(new Comparisons(comparedCib(db, lists()), MOMENT, ["n1", "n2"], true).of("db")[0]?.limits.length, 1);
});

test("storage that moves is skipped, with what its configuration files refer to", () => {
  const mounted = (
    directory: string,
  ) => `<group id="all"><primitive id="fs" class="ocf" provider="systole" type="filesystem">
    ${pairs("instance_attributes", "fs-i", { directory, device: "/dev/sdb" })}</primitive>${service("db")}</group>`;
  const content = { n1: { entries: [ROOT, PAGE] }, n2: { entries: [{ ...ROOT, state: "empty" } as const] } };
  assert.equal(outcome(mounted("/www"), content), "");
  assert.equal(outcome(mounted("/ww"), content), "fault n2");

  const linked = { n1: { entries: [{ ...MAIN, realPath: "/www/main" }, SITE] }, n2: { entries: [GONE] } };
  assert.equal(outcome(mounted("/www"), linked), "limited");
});

test("the instances of a clone need each other's files", () => {
  const lists = { n1: { entries: [MAIN, SITE] }, n2: { entries: [MAIN, PAGE] } };
  const clone = `<clone id="each">${service("db")}</clone>`;
  assert.equal(outcome(clone, lists, ["n1", "n2"]), "fault n2, fault n1");
  assert.equal(outcome(clone, lists, ["n1"]), "fault n2, difference n1");
});

test("no node needs the file of an instance that would not start again", () => {
  const lists = { n1: { entries: [MAIN] }, n2: { entries: [MAIN, SITE], restartProblem: "unknown directive" } };
  assert.equal(outcome(`<clone id="each">${service("db")}</clone>`, lists, ["n1", "n2"]), "difference n1");
});

test("the verdict says what it rests on, and is not good with a missing file", { timeout: 120_000 }, async () => {
  const constraints = location("db", "n1", 100) + location("db", "n2", 50);
  const snapshot = observedSnapshot(settledCluster({ resources: service("db"), constraints }));
  // n2 has this version of the file, and n1 and n3 have MAIN.
  const listing = (standby: SurveyedFile, cib = snapshot.report.cib) => {
    const lists = { n1: { entries: [MAIN] }, n2: { entries: [standby] }, n3: { entries: [MAIN] } };
    return { ...snapshot, report: { ...snapshot.report, cib: withFiles(cib, lists) } };
  };
  // Returns the verdict, what it rests on, the faults, and the number of differences.
  const judged = (state: typeof snapshot) => {
    const { verdict, faults, evidence } = runToCompletion(assess(state));
    return [
      verdict,
      lossOf(state, "n1").effects[0]?.basis,
      faults.map(({ code }) => code),
      evidence?.differences.length,
    ];
  };

  assert.deepEqual(judged(snapshot), ["survives", "checked", [], 0]);
  assert.deepEqual(judged(listing(MAIN)), ["survives", "compared", [], 0]);
  assert.deepEqual(judged(listing(EDITED)), ["survives", "checked", [], 1]);
  assert.deepEqual(judged(listing(GONE)), ["unknown", undefined, ["missing-file"], 0]);
  const faultsOn = (node: string) => knownFaults(listing(GONE).report.cib, MOMENT, "db", node).map(({ code }) => code);
  assert.deepEqual(["n2", "n3"].map(faultsOn), [["missing-file"], []]);

  const { cib } = listing(MAIN).report;
  // A CIB with the result of a drill on n2.
  const recorded = (result: Partial<NodeResult>, state = cib) => {
    const basis = basisOf(state, ["db"], "n2", MOMENT) ?? assert.fail();
    const results = [{ node: "n2", epochMs: 0, basis, ...result }];
    const edited = applyEdits(cib, resultEdits(cib, { id: "db", primitives: ["db"], results }, MOMENT));
    return edited.ok ? edited.cib : assert.fail();
  };
  const failed = recorded({ failure: "No answer." });
  assert.deepEqual(judged(listing(MAIN, failed)), ["unknown", undefined, ["drill-failed"], 0]);
  assert.deepEqual(judged(listing({ ...MAIN, state: "unknown" }, failed))[2], ["drill-failed"]);
  assert.deepEqual(judged(listing(EDITED, failed)), ["survives", "checked", [], 1]);

  const faulty = listing(GONE, recorded({}, listing(GONE).report.cib));
  assert.deepEqual(runToCompletion(assess(faulty)).evidence?.proofs, []);

  const drilled = recorded({ gapMs: 400, isConnectOnly: true });
  const proven = listing(MAIN, drilled);
  assert.deepEqual(judged(proven), ["survives", "proven", [], 0]);
  assert.deepEqual(judged(listing(EDITED, drilled)), ["survives", "checked", [], 1]);

  const lines = evidenceLines(runToCompletion(assess(proven)).evidence, 3.5 * 86_400_000);
  assert.equal(lines.at(-1)?.text, "db: proven on n2, 3 days ago, 0.4 s, by a TCP connect only.");
  assert.match(
    await formatMetrics(proven.report),
    /^systole_resource_proven_gap_seconds\{resource="db",node="n2"\} 0.4$/m,
  );
});

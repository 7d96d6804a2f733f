// Delays the start of a unit while dpkg or rpm is installing its package. Some packages stop their service first, and
// a service that starts from half of its files can damage its data.
//
// A package manager is at work while it holds its lock. Only then is it asked about packages, so a package that a crash
// has left half configured delays nothing. Sources: dpkg-query(1), rpm(8), proc(5), and the behaviour of both tools.

import { AgentError, isAgentError } from "../errors.ts";
import type { SystemdAccess } from "./access.ts";
import { type Family, membersOf, phaseOf } from "./family.ts";
import { startTicksOf } from "./processes.ts";
import { idOf } from "./properties.ts";
import type { UnitDeps } from "./stop.ts";

/** apt holds `lock-frontend` also between its runs of dpkg. */
const LOCK_FILES = {
  dpkg: ["/var/lib/dpkg/lock-frontend", "/var/lib/dpkg/lock"],
  rpm: ["/var/lib/rpm/.rpm.lock", "/usr/lib/sysimage/rpm/.rpm.lock"],
} as const;
/** Share of the start's timeout for which it waits. The rest is left for the unit. */
const WAIT_SHARE = 0.5;
const POLL_MS = 1_000;
/** USER_HZ, the unit of a process's start time. */
const TICKS_PER_SECOND = 100;
const RPM_QUERY = ["--query", "--nosignature", "--nodigest", "--queryformat=%{NAME}:%{INSTALLTID}\\n"];

/** A package manager that holds its lock. */
export interface Installer {
  readonly tool: keyof typeof LOCK_FILES;
  readonly pid: string;
}

/** What ties a unit and its parts to packages. */
interface UnitFacts {
  /** Such as `app` for `app@1.service`. A package of this name counts even if it lists none of the files. */
  readonly name: string;
  readonly definitions: readonly string[];
  /** The programs, and the paths among their arguments, such as a script. */
  readonly programs: readonly string[];
}

/** The program's output, whatever its exit code is. Empty if it is not installed. */
async function outputOf(access: SystemdAccess, program: string, ...args: readonly string[]): Promise<string> {
  try {
    return (await access.query?.(program, args))?.stdout ?? "";
  } catch (error) {
    if (isAgentError(error) && error.code === "not-installed") return "";
    throw error;
  }
}

function matchesOf(text: string, pattern: RegExp): string[] {
  return [...text.matchAll(pattern)].flatMap(([, match]) => match ?? []);
}

export async function findInstallers(access: SystemdAccess): Promise<Installer[]> {
  // A program reads /proc/locks, because the kernel can take tens of milliseconds to open that list.
  const [locks, inodes] = await Promise.all([
    outputOf(access, "cat", "/proc/locks"),
    outputOf(access, "stat", "--format=%i:%n", "--", ...LOCK_FILES.dpkg, ...LOCK_FILES.rpm),
  ]);

  // Only the inode is compared: on btrfs and overlayfs, the list names another device than stat does.
  const held = [...locks.matchAll(/^\d+: \w+ +ADVISORY +WRITE +(-?\d+) \w+:\w+:(\d+) /gm)];
  const files = inodes.split("\n");
  return (["dpkg", "rpm"] as const).flatMap((tool) => {
    const [, pid] =
      held.find(([, , inode]) => LOCK_FILES[tool].some((path) => files.includes(`${inode}:${path}`))) ?? [];
    return pid === undefined ? [] : [{ tool, pid }];
  });
}

/** With a merged /usr, a package may list /lib/x for the file /usr/lib/x, or the reverse. */
function withAliases(paths: readonly string[]): string[] {
  const short = paths.map((path) => path.replace(/^\/usr(?=\/(s?bin|lib\w*)\/)/, ""));
  return [...new Set(short.flatMap((path) => (/^\/(s?bin|lib\w*)\//.test(path) ? [path, `/usr${path}`] : [path])))];
}

async function factsOf(access: SystemdAccess, family: Family): Promise<UnitFacts> {
  const names = membersOf(family).map(idOf);
  const { stdout } = await access.systemctl(["show", "--property=FragmentPath,SourcePath,ExecStart", "--", ...names]);
  const commands = matchesOf(stdout, /^ExecStart=\{ path=(.*)$/gm).join(" ");
  return {
    name: idOf(family.main).replace(/(@.*|\.\w+)$/, ""),
    definitions: withAliases(matchesOf(stdout, /^(?:Fragment|Source)Path=(\/.*)$/gm)),
    programs: withAliases(matchesOf(commands, /(?:^| )(\/[\w.@+/-]+)/g)),
  };
}

async function dpkgOwners(access: SystemdAccess, paths: readonly string[]): Promise<string[]> {
  if (paths.length === 0) return [];
  const patterns = paths.map((path) => path.replace(/[*?[\\]/g, "\\$&"));
  const found = await outputOf(access, "dpkg-query", "--search", "--", ...patterns);
  // "a, b:amd64: PATH". The lines about diversions do not match.
  return matchesOf(found, /^((?:\S+, )*\S+): \//gm).flatMap((list) => list.replace(/:\w+/g, "").split(", "));
}

/**
 * An unfinished package of the unit, or one that depends on the package of the unit's file. For example,
 * postgresql-15 stops a unit of postgresql-common.
 */
async function dpkgInstalls(access: SystemdAccess, unit: UnitFacts): Promise<string | undefined> {
  const show = (field: string, names: readonly string[]) =>
    outputOf(access, "dpkg-query", "--show", `--showformat=\${Package} \${${field}}\\n`, "--", ...names);
  const states = await show("db:Status-Status", []);
  const unfinished = matchesOf(states, /^(\S+) (?:half-installed|unpacked|half-configured)$/gm);
  if (unfinished.length === 0) return undefined;

  const [ofUnit, ofPrograms] = await Promise.all([
    dpkgOwners(access, unit.definitions),
    dpkgOwners(access, unit.programs),
  ]);
  const owner = unfinished.find((name) => [unit.name, ...ofUnit, ...ofPrograms].includes(name));
  if (owner !== undefined) return owner;

  const relations = (await show("Depends", unfinished)).split("\n").map((line) => line.split(/[\s,|:]+/));
  return relations.find((words) => words.some((word) => ofUnit.includes(word)))?.[0];
}

/**
 * A package of the unit that is in the running transaction. rpm records no state for that. But it keeps a
 * package's file open from before %pre, and it has recorded the time of the transaction before it closes that file.
 */
async function rpmInstalls(access: SystemdAccess, unit: UnitFacts, pid: string): Promise<string | undefined> {
  const query = async (...args: readonly string[]) =>
    [...(await outputOf(access, "rpm", ...RPM_QUERY, ...args)).matchAll(/^([\w.+-]+):(\S+)$/gm)].map(
      ([, name, time]) => ({ name, epochSeconds: Number(time) }),
    );

  const files = matchesOf(
    await outputOf(access, "find", "-L", `/proc/${pid}/fd`, "-maxdepth", "1", "-type", "f"),
    /(.+)/g,
  );
  const open = await query("--nomanifest", "--package", "--", ...files);
  const owners = [
    ...(await query("--", unit.name)),
    ...(await query("--file", "--", ...unit.definitions, ...unit.programs)),
  ];

  const bootSeconds = Number(/^btime (\d+)/m.exec((await access.readText("/proc/stat")) ?? "")?.[1]);
  const sinceSeconds = Math.floor(bootSeconds + Number(await startTicksOf(access, pid)) / TICKS_PER_SECOND);
  return owners.find(({ name, epochSeconds }) => epochSeconds >= sinceSeconds || open.some((one) => one.name === name))
    ?.name;
}

/** Such as "dpkg is installing postfix". */
async function describeInstallation(access: SystemdAccess, family: Family, installers: readonly Installer[]) {
  for (const { tool, pid } of installers) {
    const unit = await factsOf(access, family);
    const name = tool === "dpkg" ? await dpkgInstalls(access, unit) : await rpmInstalls(access, unit, pid);
    if (name !== undefined) return `${tool} is installing ${name}`;
  }
  return undefined;
}

/**
 * Waits until no package of the unit is being installed, or the package has started the unit itself. Resolves with
 * whether it has waited. Rejects when half of the operation's time has passed.
 */
export async function awaitPackages(
  deps: UnitDeps,
  family: Family,
  installers: readonly Installer[],
): Promise<boolean> {
  const { access, call, manager } = deps;
  const unit = idOf(family.main);
  const reserveMs = call.remainingMs() * (1 - WAIT_SHARE);

  for (let hasWaited = false; ; hasWaited = true) {
    const installation = await describeInstallation(
      access,
      family,
      hasWaited ? await findInstallers(access) : installers,
    );
    if (installation === undefined || phaseOf(await manager.readUnit(unit)) === "up") {
      if (hasWaited) await access.progress?.("");
      return hasWaited;
    }
    if (call.remainingMs() < reserveMs)
      throw new AgentError("generic", `${unit} was not started, because ${installation}. Let the installation finish.`);

    if (!hasWaited) {
      access.warn(`The start of ${unit} waits, because ${installation}.`);
      await access.progress?.(`waiting, because ${installation}`);
    }
    await call.sleep(POLL_MS);
  }
}

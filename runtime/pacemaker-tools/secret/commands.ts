// The commands of cibsecret, with the exit codes of Pacemaker's program. To "stash" a parameter is to move its value
// into a secret of the cluster, and leave a reference to that secret in the CIB.

import { Change } from "../../client/change/change.ts";
import { deleteSecret, getSecret, listSecrets, setSecret } from "../../client/cluster/secrets.ts";
import { pacemakerSecretName, readPacemakerSecret, type SecretParameter } from "../../client/pacemaker-secrets.ts";
import { queryCib, type Session } from "../../client/session.ts";
import { childNamed, type Element } from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { competingSets, deleteOption, ownParameter, parametersOf, setOption } from "../../model/edits/options.ts";
import { findResource, plan } from "../../model/edits/plan.ts";
import {
  ownerId,
  referencedSecret,
  secretRecords,
  secretReference,
  secretUses,
  setCommand,
} from "../../model/records/cluster-secrets.ts";
import { isSecretReference, PACEMAKER_SECRET } from "../../model/secrets.ts";
import { orThrow, SystoleError } from "../../os/errors.ts";
import type { ToolContext } from "../context.ts";
import { type Exit, ToolError } from "../exit-codes.ts";
import { equivalentValueEdits } from "./equivalent-value.ts";

export interface SecretCall extends SecretParameter {
  readonly context: ToolContext;
  readonly session: Session;
  /** False with -C: the command handles only the secret, and neither reads nor changes the parameter. */
  readonly usesCib: boolean;
  /** The CIB when the call began. */
  readonly cib: Element;
  /** The parameter's value in `cib`. */
  readonly configured: string | undefined;
  /** The name of the secret that the parameter refers to, or would refer to once it is stashed. */
  readonly name: string;
}

export async function openCall(context: ToolContext, secret: SecretParameter, usesCib: boolean): Promise<SecretCall> {
  const session = await context.process().session();
  // Fails for a read-only user, who would mistake a redacted value for the real one.
  await listSecrets(session);

  const { cib } = await queryCib(session);
  const resource = usesCib
    ? (orThrow(findResource(cib, secret.resource)).element.attributes["id"] ?? "")
    : secret.resource;
  const { parameter } = secret;
  const configured = usesCib ? ownParameter(cib, resource, parameter) : undefined;
  const name = referencedSecret(configured ?? "") ?? pacemakerSecretName({ resource, parameter });
  return { context, session, usesCib, cib, resource, parameter, configured, name };
}

export async function set(call: SecretCall, value: string): Promise<void> {
  const { configured, resource, parameter } = call;
  if (configured === value && !isSecretReference(value)) return await stash(call);
  if (configured !== undefined && !isStashed(call)) {
    const text = `${subjectOf(call)} has another value. Run "cibsecret stash ${resource} ${parameter}" first, or delete it.`;
    throw new ToolError("invalidConfiguration", text);
  }

  await store(call, value);
  if (!call.usesCib || configured !== undefined) return;

  const reference = secretReference(call.name);
  await refer(call, "set", (cib) => setOption(cib, targetIn(cib, call), parameter, reference));
}

export async function get(call: SecretCall): Promise<void> {
  call.context.print(`${await readValue(call)}\n`);
}

/**
 * Checks that the secret is set, and that no node lacks it. That also shows that it is intact, because a node discards
 * a file whose checksum is wrong.
 */
export async function check(call: SecretCall): Promise<void> {
  if (call.configured === PACEMAKER_SECRET) return void (await readValue(call));
  requireStashed(call);

  const listed = (await listSecrets(call.session)).secrets.find(({ name }) => name === call.name);
  if (listed?.changedEpochMs !== undefined && listed.missingOn.length === 0) return;

  const where = listed?.changedEpochMs === undefined ? "is not set" : `is missing on ${listed.missingOn.join(", ")}`;
  throw new ToolError("noSuchObject", `The secret ${call.name} ${where}. Run "${setCommand(call.name)}".`);
}

/** Moves the parameter's value into a secret. If the parameter is `lrm://`, the value comes from Pacemaker's file. */
export async function stash(call: SecretCall): Promise<void> {
  const { configured, name } = call;
  if (!configured) throw new ToolError("noSuchObject", `${subjectOf(call)} is not set, so there is nothing to stash.`);
  const isInFile = configured === PACEMAKER_SECRET;
  if (isSecretReference(configured) && !isInFile)
    throw new ToolError("exists", `${subjectOf(call)} is a secret already.`);

  const edits = (cib: Element) => equivalentValueEdits(cib, call, secretReference(name));
  // A dry run, which throws before the secret is stored if the change would be refused.
  edits(call.cib);
  await store(call, isInFile ? await readValue(call) : configured);
  await refer(call, "stash", edits);

  if (!isInFile) warn(call, "The history and earlier backups still have the value. To make them useless, change it.");
}

export async function unstash(call: SecretCall): Promise<void> {
  if (!isStashed(call) && call.configured !== PACEMAKER_SECRET)
    throw new ToolError("noSuchObject", `${subjectOf(call)} is not a secret, so there is nothing to unstash.`);

  const value = await readValue(call);
  const revisionIn = (cib: Element) => secretRecords(cib).get(call.name)?.revision;
  const after = await apply(call, "unstash", (cib) => {
    if (revisionIn(cib) !== revisionIn(call.cib)) throw changedMeanwhile(call);
    return equivalentValueEdits(cib, call, value);
  });
  await deleteIfUnused(call, after);
}

export async function remove(call: SecretCall): Promise<void> {
  if (!call.usesCib) {
    if (secretRecords(call.cib).has(call.name)) await deleteSecret(call.session, call.name);
    return;
  }

  const after = await apply(call, "delete", (cib) => deleteOption(targetIn(cib, call), call.parameter));
  await deleteIfUnused(call, after);
}

/** Reports the secrets that some node lacks. It copies nothing, because the nodes fetch missing secrets themselves. */
export async function sync(context: ToolContext): Promise<Exit> {
  const { secrets } = await listSecrets(await context.process().session());
  const missing = secrets.filter(({ missingOn }) => missingOn.length > 0);
  for (const { name, missingOn } of missing)
    context.printError(
      `cibsecret: The secret ${name} is missing on ${missingOn.join(", ")}. Run "${setCommand(name)}".\n`,
    );

  const silent = [...new Set(secrets.flatMap(({ unknownOn }) => unknownOn))];
  if (silent.length > 0) warn({ context }, formatAbsent(silent));
  return missing.length === 0 ? "ok" : "error";
}

const subjectOf = ({ resource, parameter }: SecretCall): string => `The parameter ${parameter} of ${resource}`;
const isStashed = ({ configured, name }: SecretCall): boolean => configured === secretReference(name);
const targetIn = (cib: Element, { resource }: SecretCall) => parametersOf(orThrow(findResource(cib, resource)));
const formatAbsent = (nodes: readonly string[]): string =>
  `No response from ${nodes.join(", ")}. A node fetches the secrets when it returns.`;

function warn({ context }: Pick<SecretCall, "context">, text: string): void {
  context.printError(`cibsecret: warning: ${text}\n`);
}

function changedMeanwhile(call: SecretCall): ToolError {
  return new ToolError("old", `${subjectOf(call)} has been changed meanwhile. Run the command again.`);
}

function requireStashed(call: SecretCall): void {
  if (call.usesCib && !isStashed(call))
    throw new ToolError("invalidConfiguration", `${subjectOf(call)} is not a secret of the cluster.`);
}

async function readValue(call: SecretCall): Promise<string> {
  if (call.configured !== PACEMAKER_SECRET) {
    requireStashed(call);
    return await getSecret(call.session, call.name);
  }

  const found = await readPacemakerSecret(call);
  if ("problem" in found) throw new ToolError("noSuchObject", found.problem);
  return found.secret;
}

function usersOf(cib: Element, name: string): string[] {
  return secretUses(childNamed(cib, "configuration"))
    .filter((use) => use.name === name)
    .map(ownerId);
}

/** Stores the secret's value. Refuses if another parameter uses the same secret, whose value would change too. */
async function store(call: SecretCall, value: string): Promise<void> {
  const { name, cib, session, usesCib } = call;
  const users = usersOf(cib, name);
  if (usesCib && users.length > (isStashed(call) ? 1 : 0)) {
    const text = `The secret ${name} is used by ${users.join(", ")}. To change it for all of them, run "${setCommand(name)}".`;
    throw new ToolError("multiple", text);
  }

  const { unconfirmed } = await setSecret(session, name, value);
  if (unconfirmed.length > 0) warn(call, formatAbsent(unconfirmed));
}

/** Deletes the secret if no parameter uses it, unless an operator has given it another name than cibsecret would. */
async function deleteIfUnused(call: SecretCall, cib: Element): Promise<void> {
  const { name, session } = call;
  const isOwn = name === pacemakerSecretName(call) && secretRecords(cib).has(name);
  if (isOwn && usersOf(cib, name).length === 0) await deleteSecret(session, name);
}

/** Applies the change that refers to the secret just stored. If that is refused, a new secret is deleted again. */
async function refer(call: SecretCall, verb: string, editsOf: (cib: Element) => readonly CibEdit[]): Promise<void> {
  try {
    await apply(call, verb, editsOf);
  } catch (error) {
    const mayStillApply = error instanceof SystoleError && error.code === "unknown";
    if (!mayStillApply && !secretRecords(call.cib).has(call.name))
      await deleteSecret(call.session, call.name).catch(() => warn(call, `The secret ${call.name} was not deleted.`));
    throw error;
  }
}

/** Changes the parameter, and returns the new CIB. The summary omits the value, because the history keeps it. */
async function apply(call: SecretCall, verb: string, editsOf: (cib: Element) => readonly CibEdit[]): Promise<Element> {
  const { session, resource, parameter, configured } = call;
  const edit = (cib: Element) => {
    if (ownParameter(cib, resource, parameter) !== configured) throw changedMeanwhile(call);
    return plan(
      editsOf(cib),
      `${verb} ${parameter} of ${resource}`,
      competingSets(cib, targetIn(cib, call), [parameter]),
    );
  };

  const { after, notes, warnings, deferred } = await new Change(session, { edit }).apply({ reason: "cibsecret" });
  for (const text of [...notes, ...warnings, ...deferred]) warn(call, text);
  return after;
}

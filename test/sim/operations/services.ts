// Operations on the resource of a service, which may be running: another id, agent or port, a deletion, and the loss of
// its secret.

import { childNamed, type Element, withAttributes, withChildren } from "../../../runtime/kernel/cib/element.ts";
import { RESOURCES } from "../../../runtime/model/cib/sections.ts";
import { plan } from "../../../runtime/model/edits/plan.ts";
import { renameEdits } from "../../../runtime/model/edits/references.ts";
import { deleteEdits } from "../../../runtime/model/edits/remove.ts";
import type { Random } from "../../../runtime/sim/random.ts";
import { CLONED, GROUP_MEMBERS, primitiveNames } from "../configuration.ts";
import { agentsFor, PROMOTABLE, parametersElement, primitivesOf, renamedId } from "../resources/definitions.ts";
import type { World } from "../world.ts";
import { change, newestCib, type Script } from "./script.ts";

type Rewrite = (primitive: Element, service: string) => Element;

function withNewId(world: World): Rewrite {
  return (primitive, service) => withAttributes(primitive, { id: renamedId(service, Math.round(world.nowMs)) });
}

function withOtherAgent(random: Random): Rewrite {
  return (primitive, service) => {
    const others = agentsFor(service).filter(({ type }) => type !== primitive.attributes["type"]);
    return withAttributes(primitive, { provider: undefined, ...random.pick(others) });
  };
}

function withOtherPort(random: Random): Rewrite {
  return (primitive, service) => {
    const others = primitive.children.filter(({ name }) => name !== "instance_attributes");
    return withChildren(primitive, [...others, parametersElement(service, random.integer(1, 1_000))]);
  };
}

function anyService({ dials }: World, random: Random): string {
  return random.pick([...primitiveNames(dials), ...GROUP_MEMBERS, CLONED, PROMOTABLE]);
}

export function rename(world: World, random: Random): Script {
  const more = random.pick([[], [withOtherAgent(random)], [withOtherPort(random)]]);
  return rewriteResource(world, anyService(world, random), "rename", [withNewId(world), ...more]);
}

export function changeAgent(world: World, random: Random): Script {
  return rewriteResource(world, anyService(world, random), "change the agent of", [withOtherAgent(random)]);
}

export function changeParameters(world: World, random: Random): Script {
  return rewriteResource(world, anyService(world, random), "change the port of", [withOtherPort(random)]);
}

/** As `cib apply` of an edited file. */
function rewriteResource(world: World, service: string, what: string, rewrites: readonly Rewrite[]): Script {
  return change(world, `${what} ${service}`, (cib) => {
    const before = primitivesOf(cib).get(service);
    const configuration = childNamed(cib, "configuration");
    if (before === undefined || configuration === undefined) return { refused: "It was deleted." };

    const after = rewrites.reduce((primitive, rewrite) => rewrite(primitive, service), before);
    const replace = (part: Element): Element =>
      part === before ? after : withChildren(part, part.children.map(replace));
    const references = renameEdits(cib, before.attributes["id"] ?? "", after.attributes["id"] ?? "");
    return plan([{ edit: "replace-configuration", element: replace(configuration) }, ...references], "Applied.");
  });
}

/** `resource delete --no-wait --force`. The service is soon created again, often as another resource. */
export function* deleteAndCreate(world: World, random: Random): Script {
  const service = random.pick(primitiveNames(world.dials));
  const primitive = primitivesOf(newestCib(world.members)).get(service);
  if (primitive === undefined) return false;

  const id = primitive.attributes["id"] ?? "";
  if (!(yield* change(world, `delete ${id}`, (cib) => deleteEdits(cib, id, true)))) return false;
  yield random.exponential(random.pick([100, 5_000]));

  const rewrites = [withNewId(world), withOtherAgent(random)].filter(() => random.chance(0.5));
  const created = rewrites.reduce((result, rewrite) => rewrite(result, service), primitive);
  return yield* change(world, `create ${created.attributes["id"]}`, () =>
    plan([{ edit: "put", parent: RESOURCES, element: created }], "Created."),
  );
}

/** A deployment removes the secret of a service from one node or from all, and brings it back. */
export function* loseSecret(world: World, random: Random): Script {
  const service = random.pick(primitiveNames(world.dials));
  const nodes = random.chance(0.5) ? world.members : [random.pick(world.members)];
  world.note("op", `the secret of ${service} is missing on ${nodes.map(({ name }) => name).join(", ")}`);
  for (const { agents } of nodes) agents.missingSecrets.add(service);

  yield random.between(0, 4_000);
  if (random.chance(0.5)) yield* rewriteResource(world, service, "change the port of", [withOtherPort(random)]);
  yield random.exponential(10_000);

  for (const { agents } of nodes) agents.missingSecrets.delete(service);
  return true;
}

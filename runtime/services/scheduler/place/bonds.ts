// Bonds: every reason why one resource follows or avoids another, in one form. They come from colocation constraints,
// groups, guests and bundles, and are indexed by both ends: the dependent, which follows, and the primary.
//
// A party, the end of a bond, is an instance, or a clone or bundle as a whole. See "Terms" in ../README.md.

import { flatMap, groupBy } from "../../../kernel/objects.ts";
import { INFINITY } from "../../../model/values/score.ts";
import { compareText } from "../../../model/values/text.ts";
import { groupOf, isWithinGroup, splitRows } from "../compile/accidents.ts";
import type { Cluster, Colocation, Subject } from "../compile/cluster.ts";
import { neighbours } from "../compile/reading.ts";
import type { Definition, Role } from "../define/definitions.ts";
import { addressesOf, hostsOf } from "../observe/queries.ts";
import type { Instance, Row, Service } from "../observe/state.ts";
import type { Attachment } from "./placement.ts";
import { choosersIn, type Party } from "./rows.ts";
import { isMandatory } from "./terms.ts";

export interface Bond {
  readonly dependent: Party;
  /**
   * The party that is placed first, and that looks ahead at the dependent's preferences. For a group it is the last
   * member, which passes them on to the earlier ones.
   */
  readonly primary: Party;
  /** The instances whose nodes the dependent follows, by row. */
  readonly primaryRows: readonly (readonly Instance[])[];
  readonly dependentRole?: Role | undefined;
  readonly primaryRole?: Role | undefined;
  readonly score: number;
  readonly attribute: string;
  /** The dependent's preferences may move a primary that is active. */
  readonly influence: boolean;
  /**
   * The constraint names another member of the dependent's group (`adoptersFor`). A look-ahead goes no further here.
   */
  readonly adopted: boolean;
  readonly why: Attachment;
}

/** Each list has the most important bond first. */
export interface Bonds {
  readonly byDependent: ReadonlyMap<Party, readonly Bond[]>;
  readonly byPrimary: ReadonlyMap<Party, readonly Bond[]>;
}

/** A connection can reach its guest from any member, but prefers the guest's host. */
const CONNECTION_AFFINITY = 10_000;

export function bondsOf(cluster: Cluster): Bonds {
  const splits = splitRows(cluster.colocations);
  const bonds = flatMap(cluster.services, (service) => groupBonds(service, splits)).concat(
    addressesOf(cluster).map(([container, address]) => implicitBond("host", address, container)),
    hostBonds(cluster),
    flatMap(cluster.colocations, (colocation) => constraintBonds(colocation, splits)),
  );

  return { byDependent: indexBy(bonds, "dependent", "primary"), byPrimary: indexBy(bonds, "primary", "dependent") };
}

type End = "primary" | "dependent";

/** Groups the bonds by one end. Each list is sorted by the resource at the other end, never by the score. */
function indexBy(bonds: readonly Bond[], end: End, otherEnd: End): Map<Party, Bond[]> {
  const index = groupBy(bonds, (bond) => bond[end]);
  const compare = (left: Bond, right: Bond) =>
    compareResources(resourceAt(left, otherEnd), resourceAt(right, otherEnd));
  for (const list of index.values()) if (list.length > 1) list.sort(compare);
  return index;
}

function resourceAt(bond: Bond, end: End): Definition {
  const { [end]: party, why } = bond;
  if (!("row" in party)) return party.definition;
  return why.kind === "colocation" && why.colocation[end].whole ? party.service.definition : party.primitive;
}

function compareResources(left: Definition, right: Definition): number {
  return (
    right.settings.priority - left.settings.priority ||
    kindRank(left) - kindRank(right) ||
    compareText(left.id, right.id)
  );
}

const KIND_RANKS = { bundle: 0, promotable: 1, clone: 2, group: 3, primitive: 4 };

function kindRank(resource: Definition): number {
  return KIND_RANKS[resource.kind === "clone" && resource.pool.promotable ? "promotable" : resource.kind];
}

function implicitBond(kind: "group" | "host", dependent: Instance, primary: Instance, score = INFINITY): Bond {
  // A replica's connection draws its container to the members, but not off a remote node on which it runs.
  const staysRemote = !isMandatory(score) && primary.active.some(({ node }) => node.kind !== "member");
  const influence = kind === "host" ? !staysRemote : dependent.primitive.settings.critical;
  const why = { kind, primary };
  return { dependent, primary, primaryRows: [[primary]], score, attribute: "#uname", influence, adopted: false, why };
}

/**
 * Binds each member of a group to the one before it. In a group that already runs on several nodes (`splits`, see
 * ../compile/accidents.ts), the running members get no bond, and so can stay apart.
 */
function groupBonds(service: Service, splits: ReadonlySet<Row>): Bond[] {
  if (groupOf(service)?.colocated !== true) return [];

  return flatMap(service.rows, (row) => neighbours(row.instances))
    .filter(({ next }) => !splits.has(next.row) || next.active.length === 0)
    .map(({ first, next }) => implicitBond("group", next, first));
}

/** Binds each resource to the machine or container that hosts it. */
function hostBonds(cluster: Cluster): Bond[] {
  const machines = new Set([...cluster.links.values()].map(({ host }) => host));
  const links = new Map([...cluster.links.values()].map((link) => [link.connection, link]));
  return flatMap([...hostsOf(cluster)], ([instance, host]) => {
    const inBundle = instance.service.definition.kind === "bundle";
    if (inBundle && instance.primitive.implicit !== "connection") return [];
    // What a guest's machine hosts runs on the guest node, not beside the machine.
    if (machines.has(host) && instance.primitive.connectsTo === undefined) return [];

    // A connection that is made only so that its guest can be stopped (decide/decide.ts) is bound loosely: the node
    // that the machine is about to leave may take no new resource.
    const isInterim = cluster.definitions.options.connectFirst?.has(instance.primitive.connectsTo ?? "") === true;
    const { lacksKey, unreachedBy = [] } = links.get(instance) ?? {};
    const isLoose = inBundle || isInterim || unreachedBy.length > 0;
    const bond = implicitBond("host", instance, host, isLoose ? CONNECTION_AFFINITY : INFINITY);
    // Neither a missing key nor a detour over another member is a reason to move the machine.
    return [lacksKey || unreachedBy.length > 0 ? { ...bond, influence: false } : bond];
  });
}

/** The bonds of one colocation constraint: one for each dependent, and one for each member that adopts it. */
function constraintBonds(colocation: Colocation, splits: ReadonlySet<Row>): Bond[] {
  const { dependentRole, primaryRole, score, attribute, influence } = colocation;
  const { service, rows: primaryRows } = colocation.primary;
  const primary = service.pool === undefined ? primaryRows[0]?.at(-1) : service;
  // The members of a group run together anyway, and a bond among them would only make a cycle.
  const isLeftApart = ({ row, active }: Instance) => splits.has(row) && active.length > 0;
  const isRedundant =
    isWithinGroup(colocation) && (score > -INFINITY || colocation.dependent.rows.flat().some(isLeftApart));
  if (primary === undefined || isRedundant) return [];

  const why: Attachment = { kind: "colocation", colocation };
  const bondOf = (dependent: Party, adopted: boolean): Bond => {
    return { dependent, primary, primaryRows, dependentRole, primaryRole, score, attribute, influence, adopted, why };
  };

  const dependents = dependentsIn(colocation.dependent);
  const adopters = isWithinGroup(colocation)
    ? []
    : flatMap(dependents, (dependent) => adoptersFor(dependent, isMandatory(score)));
  return dependents.map((party) => bondOf(party, false)).concat(adopters.map((party) => bondOf(party, true)));
}

function dependentsIn(subject: Subject): readonly Party[] {
  return subject.whole && subject.service.pool !== undefined ? [subject.service] : choosersIn(subject);
}

/**
 * The other members of the dependent's group that get its bond too. The first member does, since it chooses the node
 * for all. A frozen member ignores bonds, so the member after it gets a mandatory one as well.
 */
function adoptersFor(dependent: Party, mandatory: boolean): readonly Party[] {
  if (!("row" in dependent) || groupOf(dependent.service)?.colocated !== true) return [];

  const members = dependent.row.instances;
  const chooses = (index: number) => index === 0 || (mandatory && members[index - 1]?.frozen !== undefined);
  return members.filter((member, index) => member !== dependent && chooses(index));
}

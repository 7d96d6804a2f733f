// Phases. A phase is all the steps of one verb in one scope, such as the starts of a clone. Barriers and the pool's
// notifications enclose it, so that an ordering can refer to the phase as a whole:
//
//   announcement -> pre-notifications -> entry -> steps -> completion -> post-notifications -> exit
//
// A barrier is a task that does nothing but join edges.

import { append, NONE } from "../../../kernel/objects.ts";
import type { Event, Verb } from "../compile/cluster.ts";
import type { Instance } from "../observe/state.ts";
import type { Agenda } from "./agenda.ts";
import type { Draft } from "./draft.ts";
import type { Task } from "./plan.ts";
import type { OrderScope, Scopes } from "./scopes.ts";

/**
 * The four points of a phase. Without notifications, the announcement is the entry and the completion is the exit. For
 * a single instance, each point is its steps.
 */
interface Phase {
  readonly announcement: readonly Task[];
  readonly entry: readonly Task[];
  readonly completion: readonly Task[];
  readonly exit: readonly Task[];
}

type Notification = Extract<Task, { readonly kind: "notify" }>;

/** In the order of an instance's lifecycle. */
export const VERBS: readonly Verb[] = ["demote", "stop", "start", "promote"];

/** A scope in which nothing happens passes no order on. */
export const IDLE: Phase = { announcement: NONE, entry: NONE, completion: NONE, exit: NONE };

export class Phases {
  readonly #draft: Draft;
  readonly #agenda: Agenda;
  readonly #notifications = new Map<OrderScope | undefined, Notification[]>();
  /** The interleaved clones whose prerequisites start somewhere. They count as started only after that. */
  readonly #relays = new Set<OrderScope>();
  readonly #phases: Record<Verb, Map<OrderScope, Phase>> = {
    demote: new Map(),
    stop: new Map(),
    start: new Map(),
    promote: new Map(),
  };

  constructor(draft: Draft, agenda: Agenda, scopes: Scopes) {
    this.#draft = draft;
    this.#agenda = agenda;
    for (const chore of agenda.chores) {
      if (chore.kind === "notify") append(this.#notifications, scopes.poolOf(chore.instance), chore);
    }

    const occurs = ({ subject, verb }: Event) =>
      subject.rows.some((row) => row.some((instance) => agenda.stepsOf(instance, verb).length > 0));
    for (const { kind, direction, first, then } of agenda.cluster.orderings) {
      const isPaired = kind === "mandatory" && direction === "as-written" && then.subject.service.pool?.interleave;
      if (isPaired && then.verb === "start" && first.some(occurs)) this.#relays.add(scopes.ofSubject(then.subject));
    }
  }

  of(scope: OrderScope, verb: Verb): Phase {
    if (scope.kind === "instance") return this.#ofInstance(scope, verb);

    const phase = this.#phases[verb].get(scope) ?? this.#ofCollection(scope, verb);
    this.#phases[verb].set(scope, phase);
    return phase;
  }

  #ofInstance({ instances }: OrderScope, verb: Verb): Phase {
    const steps = instances[0] === undefined ? NONE : this.#agenda.stepsOf(instances[0], verb);
    return steps.length === 0 ? IDLE : { announcement: steps, entry: steps, completion: steps, exit: steps };
  }

  /** Creates the barriers of a phase of several instances, and links the phases of its parts between them. */
  #ofCollection(scope: OrderScope, verb: Verb): Phase {
    const draft = this.#draft;
    const parts = scope.parts.map((part) => this.of(part, verb)).filter((part) => part !== IDLE);
    const notifications = this.#notifications.get(scope)?.filter((chore) => chore.verb === verb) ?? NONE;

    // A pool may count as started although some starts are blocked or in flight. Its phase then still passes the order
    // on.
    const isEmpty = parts.length === 0 && notifications.length === 0;
    const isBlockedOrInFlight = (instance: Instance) =>
      this.#agenda.isBlocked(instance, verb) || instance.active.some(({ pending }) => pending === verb);
    const relays = verb === "start" && this.#relays.has(scope);
    if (isEmpty && !relays && !scope.instances.some(isBlockedOrInFlight)) return IDLE;

    const barrier = (point: keyof Phase) => [draft.barrier(`${scope.id}_${verb}_${point}`)];
    const entry = barrier("entry");
    const completion = barrier("completion");
    if (parts.length === 0) draft.link(entry, completion, "phase");
    for (const part of parts) {
      draft.link(entry, part.entry, "phase");
      draft.link(part.exit, completion, "phase");
    }
    if (notifications.length === 0) return { announcement: entry, entry, completion, exit: completion };

    const announcement = barrier("announcement");
    const exit = barrier("exit");
    const sent = (phase: Notification["phase"]) => notifications.filter((chore) => chore.phase === phase);
    draft.chain([announcement, sent("pre"), entry], "notification");
    draft.chain([completion, sent("post"), exit], "notification");
    return { announcement, entry, completion, exit };
  }
}

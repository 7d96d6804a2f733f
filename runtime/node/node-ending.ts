// Decides when a running node ends, and with which exit code. It ends once, for the first reason that takes effect.

import { EXIT } from "../os/errors.ts";
import type { NodeEffect } from "../services/messages.ts";
import type { NodeEnd } from "./node-host-deps.ts";

/**
 * Extra time for a slow network thread to leave the view. The thread disarms the watchdog only then, so an earlier exit
 * would reset the machine.
 */
const LEAVE_MARGIN_MS = 5_000;

export class NodeEnding {
  readonly #longestLeaveMs: number;
  readonly #onEnd: (end: NodeEnd) => void;
  #isLeaving = false;
  /** The end that the node machine has asked for, while the exit waits for the peers. */
  #requested: NodeEnd | undefined;
  #timer: NodeJS.Timeout | undefined;
  #hasEnded = false;
  #diskExitCode: number | undefined;

  constructor(longestLeaveMs: number, onEnd: (end: NodeEnd) => void) {
    this.#longestLeaveMs = longestLeaveMs;
    this.#onEnd = onEnd;
  }

  /** The network thread has been told to leave the view. */
  leaving(): void {
    this.#isLeaving = true;
  }

  /** The network thread has left the view. */
  left(): void {
    this.now(this.#requested ?? { code: EXIT.ok, text: "This node has left the cluster.", withServices: false });
  }

  /** The failure that the node machine reports later gets this exit code. */
  diskFailed(exitCode: number): void {
    this.#diskExitCode = exitCode;
  }

  /**
   * Gives the peers time to receive a leave message. Without it they would wait for the detection timeout, and fence
   * this node.
   */
  request(exit: Extract<NodeEffect, { type: "exit" }>): void {
    const { text, withServices = false, lingerMs = 0, isRemoved = false } = exit;
    const code = exit.code === EXIT.ok ? EXIT.ok : (this.#diskExitCode ?? exit.code);
    const end = { code, text, withServices, isRemoved };
    this.#requested = end;

    const waitMs = this.#isLeaving ? this.#longestLeaveMs + LEAVE_MARGIN_MS : lingerMs;
    if (waitMs > 0) this.#timer ??= setTimeout(() => this.now(end), waitMs);
    else this.now(end);
  }

  now(end: NodeEnd): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    clearTimeout(this.#timer);
    this.#onEnd(end);
  }
}

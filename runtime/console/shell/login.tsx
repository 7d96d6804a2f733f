// The screens before there is a session: the login, and a server that cannot be reached.

import type { ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import type { ApiFailure } from "../../web/contract.ts";
import { failureOf, logIn } from "../data/http.ts";
import { Command } from "../ui/controls.tsx";
import { Icon } from "../ui/icon.tsx";
import { Callout, Failure } from "../ui/status.tsx";
import "./login.css";

export function LoginScreen({ reason, onLogin }: { reason: ApiFailure; onLogin: () => void }) {
  const field = useRef<HTMLInputElement>(null);
  const [refusal, setRefusal] = useState<ApiFailure>();
  const [busy, setBusy] = useState(false);
  useEffect(() => field.current?.focus(), []);

  const submit = async (event: Event) => {
    event.preventDefault();
    setBusy(true);
    try {
      // A whole login link is accepted, too.
      await logIn((field.current?.value ?? "").replace(/^.*#token=/, "").trim());
      onLogin();
    } catch (error) {
      setRefusal(failureOf(error));
      setBusy(false);
      field.current?.select();
    }
  };

  const failure = refusal ?? reason;
  return (
    <Screen title="Log in to Systole">
      {failure.code !== "login-required" && <Failure failure={failure} />}
      <form class="stack" onSubmit={submit}>
        <label class="login-field">
          <strong>Token</strong>
          <input ref={field} type="password" autocomplete="current-password" required />
        </label>
        <button type="submit" class="primary" disabled={busy}>
          Log in
        </button>
      </form>
      <div class="login-help">
        <p class="muted">No token? An administrator creates one on a node:</p>
        <Command text="systole web token create NAME" />
      </div>
    </Screen>
  );
}

export function UnreachableScreen({ failure }: { failure: ApiFailure }) {
  return (
    <Screen title="The console is not available">
      <div role="alert">
        <Callout tone="bad" title={failure.message}>
          This says nothing about the cluster, which runs without the console. The page keeps trying.
        </Callout>
      </div>
      <div class="login-help">
        <p class="muted">To see the cluster's state without the console, run this on a node:</p>
        <Command text="systole status" />
      </div>
    </Screen>
  );
}

function Screen({ title, children }: { title: string; children: ComponentChildren }) {
  useEffect(() => {
    document.title = title;
  }, [title]);
  return (
    <div class="login">
      <div class="card login-card">
        <header class="brand">
          <Icon name="pulse" />
          <h1>{title}</h1>
        </header>
        <main class="stack">{children}</main>
      </div>
    </div>
  );
}

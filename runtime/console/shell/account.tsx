// Shows who is logged in, and logs out.

import { useState } from "preact/hooks";
import { logOut } from "../data/http.ts";
import { session } from "../data/state.ts";
import "./account.css";

export function Account() {
  const [failed, setFailed] = useState(false);
  const viewer = session.value?.viewer;
  if (viewer === undefined) return null;
  return (
    <div class="account">
      <p>
        <strong title={viewer.name}>{viewer.name}</strong>
        <span class="muted">{viewer.role === "reader" ? "Read-only" : "Administrator"}</span>
      </p>
      <button type="button" class="small" onClick={() => logOut().catch(() => setFailed(true))}>
        Log out
      </button>
      {failed && <span role="alert">Not logged out: the server did not respond.</span>}
    </div>
  );
}

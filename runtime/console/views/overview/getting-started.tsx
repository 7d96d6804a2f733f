// The first steps of a cluster without resources.

import type { ClusterStatus } from "../../../model/status/schema.ts";
import { CreateFenceDeviceButton, CreateResourceButton } from "../../actions/buttons.tsx";
import { href } from "../../data/route.ts";
import { Command } from "../../ui/controls.tsx";
import { Card } from "../../ui/layout.tsx";
import { Badge } from "../../ui/status.tsx";

export function GettingStarted({ status: { fencing } }: { status: ClusterStatus }) {
  return (
    <Card title="Get started">
      <ol class="overview-steps">
        <li>
          <h3>Add a fence device {fencing.devices > 0 && <Badge tone="good">done</Badge>}</h3>
          <p class="muted">It powers off a lost node, so that no service runs twice.</p>
          <CreateFenceDeviceButton />
          <Command text="systole fence-device create" />
        </li>
        <li>
          <h3>Check the fencing</h3>
          <p class="muted">Each node reads the power state of the others. Nothing is switched.</p>
          <a class="button" href={href("nodes")}>
            Show the readiness
          </a>
          <Command text="systole fencing" />
        </li>
        <li>
          <h3>Create a resource</h3>
          <p class="muted">A virtual IP, a database, or any service that the cluster is to keep running.</p>
          <CreateResourceButton />
          <Command text="systole resource create" />
        </li>
      </ol>
    </Card>
  );
}

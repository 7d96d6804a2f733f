// Checks the project's conventions, which CONTRIBUTING.md states. The parts share a process, so that each source file
// is parsed once.

import "./tidy/display-texts.ts";
import "./tidy/feature-gates.ts";
import "./tidy/form.ts";
import "./tidy/layers.ts";
import "./tidy/observers.ts";
import "./tidy/one-mode.ts";
import "./tidy/output.ts";
import "./tidy/project.ts";
import "./tidy/purity.ts";
import "./tidy/shared-modules.ts";
import "./tidy/synchronous-io.ts";

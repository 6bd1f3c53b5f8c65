// The simulated deployment of the tests in this folder.

import { World } from "../../../src/sim/world.ts";
import { Deployment, SETTINGS } from "../../sim/autopilot/deployment.ts";
import type { InstanceOptions, SimInstance } from "../../sim/autopilot/instance.ts";
import { platformUnderTest } from "../sim/platform.ts";
import { settle } from "../sim/settle.ts";

const platform = platformUnderTest();

export class TestDeployment extends Deployment {
  constructor(seed: string) {
    super(new World({ seed, settle }), platform);
  }

  /** By default, each node with a volume would fill a reserve of 16 MiB. */
  override start(options: Partial<InstanceOptions> = {}): SimInstance {
    const given = options.given ?? this.template.given ?? SETTINGS;
    return super.start({ ...options, given: { diskReserveBytes: 4096, ...given } });
  }
}

// Faults that stall the commands of one member, while the other members keep serving.
import type { SimNode } from "../../../../src/sim/cluster.ts";
import { slowDisk } from "../../../../src/sim/faults/degrade.ts";
import type { Scene } from "./scene.ts";

/** Injects a fault, and returns the function that ends it. */
export type Fault = (scene: Scene, victim: SimNode) => () => void;

type LinkFault = Parameters<Scene["onLinks"]>[2];

export const bothWays =
  (fault: LinkFault, links = Number.POSITIVE_INFINITY): Fault =>
  (scene, victim) => {
    const others = scene.others(victim).slice(0, links);
    const undos = [scene.onLinks([victim], others, fault), scene.onLinks(others, [victim], fault)];
    return () => {
      for (const undo of undos) undo();
    };
  };

export const FAULTS = {
  "a hung disk": (_, victim) => slowDisk(victim, 12_000),
  "saturated links": bothWays({ bytesPerSecond: 50_000 }),
  "one saturated link": bothWays({ bytesPerSecond: 30_000 }, 1),
  "delayed links": bothWays({ delayMs: 1200 }),
  "one broken link": bothWays("block", 1),
  "links that only receive": (scene, victim) =>
    scene.onLinks([victim], scene.others(victim), "block"),
} satisfies Record<string, Fault>;

// Checks how the files in deploy/ pace a rollout. The script for Compose runs against a mock of docker.
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { parse, parseAllDocuments } from "yaml";
import { readDeployFile } from "../helpers/deploy-files.ts";

const objectsIn = (file: string) =>
  parseAllDocuments(readDeployFile(file)).map((each) => each.toJS());

it.each(["kubernetes.yaml", "app/kubernetes.yaml"])("%s requests memory", (file) => {
  const { spec } = objectsIn(file).find((object) => object.spec.template);
  expect(spec.template.spec.containers[0].resources.requests.memory).toMatch(/^\d+[MG]i$/);
});

it("the Deployment waits for a release that crashes 30 s after it is ready", () => {
  const { spec } = objectsIn("app/kubernetes.yaml").find(({ kind }) => kind === "Deployment");
  const { periodSeconds, failureThreshold = 3 } = spec.template.spec.containers[0].readinessProbe;
  expect(spec.minReadySeconds).toBeGreaterThan(30 + periodSeconds * failureThreshold);
  expect(spec.strategy.rollingUpdate).toEqual({ maxSurge: 1, maxUnavailable: 0 });
});

it("discovery omits the instances of a release without Ringlet", () => {
  const objects = objectsIn("app/kubernetes.yaml");
  const { selector } = objects.find(({ spec }) => spec.clusterIP === "None").spec;
  const { spec } = objects.find(({ kind }) => kind === "Deployment");
  expect(spec.template.metadata.labels).toMatchObject(selector);
  expect(spec.selector.matchLabels).not.toMatchObject(selector);
  const { app } = parse(readDeployFile("app/compose.yaml")).services;
  expect(app.networks.default.aliases).toEqual([app.environment.DISCOVER]);
});

const DOCKER = `#!/bin/sh
case "$1 $2" in
  "compose ps") cat "$FOLDER/containers" ;;
  "compose up") echo "$*" | sed 's/.*app=/up /' >>"$FOLDER/log"
    printf 'new1\\nnew2\\n' >>"$FOLDER/containers"; exit "$UP_CODE" ;;
  "inspect --format") shift 3; for id; do [ "$id" = new2 ] && echo "$STATE" || echo "0 healthy"; done ;;
  *) echo "$*" >>"$FOLDER/log" ;;
esac`;

it.each([
  ["0 healthy", 0, 0, "up 4, sleep 40, stop old1, rm old1, stop old2, rm old2"],
  ["1 healthy", 0, 1, "up 4, sleep 40, stop new1, rm new1, stop new2, rm new2"],
  ["0 unhealthy", 0, 1, "up 4, sleep 40, stop new1, rm new1, stop new2, rm new2"],
  ["0 healthy", 1, 1, "up 4, stop new1, rm new1, stop new2, rm new2"],
])("rollout.sh: a container is %j and `up` exits with %i", (STATE, upCode, code, calls) => {
  const FOLDER = mkdtempSync(join(tmpdir(), "ringlet-"));
  onTestFinished(() => rmSync(FOLDER, { recursive: true }));
  const mode = 0o755;
  writeFileSync(join(FOLDER, "containers"), "old1\nold2\n");
  writeFileSync(join(FOLDER, "docker"), DOCKER, { mode });
  writeFileSync(join(FOLDER, "sleep"), '#!/bin/sh\necho "sleep $1" >>"$FOLDER/log"', { mode });
  const env = { PATH: FOLDER + delimiter + process.env.PATH, FOLDER, STATE, UP_CODE: `${upCode}` };
  const script = join(import.meta.dirname, "../../../deploy/app/rollout.sh");
  expect(spawnSync("sh", [script], { env }).status).toBe(code);
  expect(readFileSync(join(FOLDER, "log"), "utf8").trim().split("\n").join(", ")).toBe(calls);
});

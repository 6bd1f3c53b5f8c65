// Reads the files in deploy/, and returns the processes that Docker, Compose, systemd and Kubernetes
// would start from them.
import { readFileSync } from "node:fs";
import { parse, parseAllDocuments } from "yaml";

export type Variables = Readonly<Record<string, string>>;

/** One run of `ringlet`. */
export interface DeployedMember {
  /** The host name by which the other members reach this one. */
  readonly host: string;
  readonly args: readonly string[];
  readonly env: Variables;
  /** The directory that the deployment preserves across restarts. */
  readonly volume: string;
  /** The port to which the deployment sends Redis clients. */
  readonly clientPort: number;
  /** The arguments of `node` for a health check that exits with 0, if there is one. */
  readonly healthCheck?: readonly string[];
  /** The ports and paths, as in "80/path", that must return 200. */
  readonly probes?: readonly string[];
}

/** The values that the operator supplies. */
export interface Secrets {
  readonly password: string;
  readonly cluster: string;
}

const HOSTS = ["machine1", "machine2", "machine3"];

export const readDeployFile = (name: string): string =>
  readFileSync(new URL(`../../../deploy/${name}`, import.meta.url), "utf8");

/** Reads a file in which the operator has uncommented the lines for a ring. */
export const readAsRing = (name: string): string =>
  readDeployFile(name).replace(
    /^( *)# ?(?=(- \{ name: )?RINGLET_(STRICT|HASH)[:,=] ?\S+( \S+ \})?$)/gm,
    "$1",
  );

/** Reads a file in which the operator has uncommented the lines for web clients. */
export const readWithWeb = (name: string): string => readDeployFile(name).replaceAll("#web ", "");

const variablesOf = ({ password, cluster }: Secrets): Variables => ({
  RINGLET_REQUIREPASS: password,
  RINGLET_CLUSTER_SECRET: cluster,
});

const assignments = (words: readonly string[]): Variables =>
  Object.fromEntries(words.map((word) => word.split(/=(.*)/, 2)));

/** Replaces `${NAME}`, `${NAME:-default}` and `${NAME:?message}`. */
const expand = (text: string, variables: Variables): string =>
  text.replace(
    /\$\{(\w+)(?::-([^}]*)|:\?[^}]*)?\}/g,
    (_, name, fallback = "") => variables[name] ?? fallback,
  );

/** Returns the argument of the Dockerfile's last instruction with this name. */
function instruction(name: string): string {
  const lines = readDeployFile("Dockerfile").replaceAll("\\\n", "").split("\n");
  return lines.findLast((line) => line.startsWith(`${name} `))!.slice(name.length + 1);
}

/** Returns what the image starts with the given arguments and variables. */
export function container(args: readonly string[] | undefined, env: Variables) {
  const [program, ...rest] = [
    ...JSON.parse(instruction("ENTRYPOINT")),
    ...(args ?? JSON.parse(instruction("CMD"))),
  ];
  const [checker, ...healthCheck] = JSON.parse(instruction("HEALTHCHECK").split(" CMD ")[1]!);
  if (program !== "ringlet" || checker !== "node") throw new Error("unexpected program");
  return {
    args: rest,
    env: { ...assignments(instruction("ENV").split(/\s+/)), ...env },
    volume: instruction("VOLUME"),
    clientPort: Number.parseInt(instruction("EXPOSE"), 10),
    healthCheck,
  };
}

/** The image without arguments: a standalone node. */
export function dockerMembers(secrets: Secrets): DeployedMember[] {
  return [{ host: HOSTS[0]!, ...container(undefined, { RINGLET_REQUIREPASS: secrets.password }) }];
}

interface ComposeService {
  readonly command: string[];
  readonly environment: Variables;
  readonly ports: [string];
  readonly volumes: [string];
}

export function composeMembers(secrets: Secrets, read = readDeployFile): DeployedMember[] {
  const { services } = parse(read("compose.yaml"), { merge: true });
  const { balancer: _, ...members } = services;
  return Object.entries<ComposeService>(members).map(([host, service]) => {
    const env = Object.entries(service.environment).map(([name, value]) => [
      name,
      expand(value, variablesOf(secrets)),
    ]);
    return {
      host,
      ...container(service.command, Object.fromEntries(env)),
      volume: service.volumes[0].split(":")[1]!,
      clientPort: Number(service.ports[0].split(":").at(-1)),
    };
  });
}

export function systemdMembers(secrets: Secrets, read = readDeployFile): DeployedMember[] {
  const settingsOf = (file: string) => assignments(read(file).match(/^\w+=.*/gm)!);
  const unit = settingsOf("ringlet.service");
  return HOSTS.map((host) => {
    const given = { ...variablesOf(secrets), RINGLET_BIND: host, RINGLET_PEERS: HOSTS.join() };
    // The operator fills in the variables that the file leaves empty.
    const env = Object.fromEntries(
      Object.entries(settingsOf("ringlet.env")).map(([name, value]) => [
        name,
        value || expand(`\${${name}}`, given),
      ]),
    );
    const [, ...args] = unit.ExecStart!.split(" ").map((word) => expand(word, env));
    const volume = `/var/lib/${unit.StateDirectory}`;
    return { host, args, env, volume, clientPort: 8102, probes: ["22222/readyz"] };
  });
}

interface PodVariable {
  readonly name: string;
  readonly value?: string;
  readonly valueFrom?: {
    readonly secretKeyRef?: { readonly key: keyof Secrets; readonly optional?: boolean };
    readonly configMapKeyRef?: { readonly key: string };
    readonly fieldRef?: { readonly fieldPath: "metadata.name" | "metadata.namespace" };
  };
}

/** Returns the variables of a pod in the namespace "shop". */
export function podVariables(
  list: readonly PodVariable[],
  pod: string,
  secrets: Secrets,
  configMap: Variables = {},
): Variables {
  const fields = { "metadata.name": pod, "metadata.namespace": "shop" };
  const env: Record<string, string> = {};
  for (const { name, value, valueFrom: { secretKeyRef, configMapKeyRef, fieldRef } = {} } of list) {
    if (secretKeyRef?.optional && !(secretKeyRef.key in secrets)) continue;
    if (secretKeyRef) env[name] = secrets[secretKeyRef.key];
    else if (configMapKeyRef) env[name] = configMap[configMapKeyRef.key]!;
    else if (fieldRef) env[name] = fields[fieldRef.fieldPath];
    else env[name] = value!.replace(/\$\((\w+)\)/g, (text, earlier) => env[earlier] ?? text);
  }
  return env;
}

export function kubernetesMembers(secrets: Secrets, read = readDeployFile): DeployedMember[] {
  const objects = parseAllDocuments(read("kubernetes.yaml")).map((each) => each.toJS());
  const { metadata, spec } = objects.find(({ kind }) => kind === "StatefulSet");
  const clients = objects.find(({ kind, spec }) => kind === "Service" && !spec.clusterIP);
  const [pod] = spec.template.spec.containers;
  return Array.from({ length: spec.replicas }, (_, ordinal) => ({
    host: `${metadata.name}-${ordinal}.${spec.serviceName}`,
    args: container(pod.args, {}).args,
    env: container(pod.args, podVariables(pod.env, `${metadata.name}-${ordinal}`, secrets)).env,
    volume: pod.volumeMounts[0].mountPath,
    clientPort: clients.spec.ports[0].port,
    probes: [pod.startupProbe, pod.readinessProbe, pod.livenessProbe].map(
      ({ httpGet }) => `${httpGet.port}${httpGet.path}`,
    ),
  }));
}

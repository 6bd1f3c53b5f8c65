/** Refuses the HTTP requests of strangers before an object loads or stores any data. */
import { latin1 } from "../../base/latin1.ts";
import { SILENT } from "../../base/logger.ts";
import { refuseLogin, secretOf } from "../../doors/http-api/door.ts";
import { endpointAt, takesJson } from "../../doors/http-api/endpoints.ts";
import type { JsonCommand } from "../../doors/http-api/json-command.ts";
import { readTarget } from "../../doors/http-api/path-command.ts";
import { lowerCaseArgument } from "../../doors/http-api/unanswerable.ts";
import { loginError } from "../../regions/login-check.ts";
import { looksLikeTicket } from "../../server/tickets/ticket-shape.ts";
import { hasStoredUsers } from "../../server/users/users.ts";
import { AREA } from "../../store/persistence.ts";
import { webRuntime } from "../web/web-runtime.ts";
import { OBJECT_ADVICE } from "./advice.ts";
import type { NodeStorage } from "./node-storage.ts";
import { type ObjectParts, ticketsOf } from "./object-node.ts";
import { readObjectOptions } from "./object-options.ts";
import { SqlPersistence } from "./sql-persistence.ts";
import { discardBody, peekBody } from "./stranger-limits.ts";

/** Resolves to the refusal of a request, or to undefined if the node has to decide. */
export async function refuseAsleep(
  request: Request,
  { options, member }: ObjectParts,
  storage: NodeStorage,
): Promise<Response | undefined> {
  const { settings, ticketKeys } = readObjectOptions(options);
  const { password = "", protectedMode = true, webOrigins = "", aclUsers } = settings;
  if (aclUsers || request.headers.has("upgrade")) return undefined;
  if (member !== undefined) {
    // Any request starts a new member, or one that has no credentials with which to start it.
    const hasCredentials = password !== "" || ticketKeys !== undefined;
    if (!storage.hasData || !hasCredentials || dependsOnCluster(request)) return undefined;
  }
  const tickets =
    ticketKeys === undefined ? undefined : await ticketsOf(ticketKeys, undefined, SILENT);
  const rules = { password, protectedMode, tickets, advice: OBJECT_ADVICE };
  const error = await loginError(request, rules, webRuntime.now());
  if (error === undefined || (await hasStoredRules(storage))) return undefined;
  if (secretOf(request) === undefined && (await mayLogInWithCommand(request))) return undefined;
  await discardBody(request, webRuntime);
  return refuseLogin(request, error, webOrigins, OBJECT_ADVICE);
}

/** Resolves to true for a pipeline, and for another request whose commands include a login. */
async function mayLogInWithCommand(request: Request): Promise<boolean> {
  const { pathname, search } = new URL(request.url);
  const target = readTarget(pathname + search);
  const { name, methods, read } = endpointAt(target);
  if (!methods.includes(request.method)) return false;
  if (name === "pipeline") return true;
  try {
    const body = takesJson(target) ? await peekBody(request, webRuntime) : new Uint8Array(0);
    return body !== undefined && read(target, body).some(isLogin);
  } catch {
    // The body is malformed, or the client has disconnected.
    return false;
  }
}

const isLogin = ([name]: JsonCommand): boolean => /^(auth|hello)$/.test(lowerCaseArgument(name));

/**
 * Returns true for a ticket, whose audience is the cluster's name, and for a named user, which the
 * cluster may have created while this member was stopped.
 */
function dependsOnCluster(request: Request): boolean {
  const secret = secretOf(request) ?? "";
  const text = typeof secret === "string" ? secret : latin1(secret);
  return looksLikeTicket(text) || text.includes(":");
}

/** Resolves to true if ACL SETUSER or CONFIG SET may have changed who can log in. */
async function hasStoredRules(storage: NodeStorage): Promise<boolean> {
  if (!storage.hasData) return false;
  const persistence = new SqlPersistence(storage);
  const [from, to] = [Uint8Array.of(AREA.hibernation), Uint8Array.of(AREA.hibernation + 1)];
  const settings = await persistence.scan(from, to, { entries: 1 });
  return settings.length !== 0 || hasStoredUsers(persistence);
}

/**
 * Marks the address that a member had before this node's data directory was moved or copied. Such
 * an address still names the member for operators. It is never dialled, because the original
 * cluster may run there. The mark is stored and sent in topology documents.
 */
import type { HostPort } from "../base/host-port.ts";

interface MarkedAddress extends HostPort {
  readonly isFormer?: true;
}

export const asFormer = ({ host, port }: HostPort): MarkedAddress => ({
  host,
  port,
  isFormer: true,
});

export const isFormer = (address: MarkedAddress): boolean => address.isFormer === true;

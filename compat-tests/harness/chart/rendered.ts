// Reads what the Helm chart renders.
import { expect } from 'vitest';

export const HELM = process.env['HELM'] ?? 'helm';
export const CHART = 'examples/deploy/chart';

export function servicesIn(text: string): string[] | null {
  return text.match(/(?<=kind: Service\nmetadata: \{ name: )\S+/g);
}

export function labelsIn(text: string): string[] {
  return [...new Set(text.match(/(?<=\{ app: )\S+/g))];
}

/** The port for cluster clients is in both Services, the settings and the container's ports, or nowhere. */
export function expectClusterClientPort(text: string, port: string | undefined): void {
  const places = /(?<=cluster-client, port: |CLUSTER_CLIENT_PORT, value: "|8080 }, { containerPort: )\d+/g;
  expect(text.match(places)).toEqual(port ? [port, port, port, port] : null);
}

/**
 * What Kubernetes says in the environment of each container of a Service named `ringkv`: not of this node,
 * though it looks like its settings
 * (https://kubernetes.io/docs/concepts/services-networking/service/#environment-variables).
 */
export function isServiceLink(name: string, value: string | undefined): boolean {
  return (
    /^RINGKV_(SERVICE_|PORT_\d+_)/.test(name) || (name === 'RINGKV_PORT' && /^\w+:\/\//.test(value ?? ''))
  );
}

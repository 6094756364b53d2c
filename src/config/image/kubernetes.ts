// Tells the variables that Kubernetes sets from those that are meant as settings.

/** Variables that Kubernetes sets for each Service and port. */
const OF_KUBERNETES = /_SERVICE_(HOST|PORT)(_[A-Z0-9_]+)?$|_PORT_\d+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?$/
const ADDRESS_OF_KUBERNETES = /^(tcp|udp|sctp):\/\//

/** True for a variable that Kubernetes sets for a Service, or Docker for a linked container. */
export function isOfKubernetes(name: string, value: string): boolean {
  return OF_KUBERNETES.test(name) || (name.endsWith('_PORT') && ADDRESS_OF_KUBERNETES.test(value))
}

/** The problems of applications, containers, Kubernetes and the sidecar. */
export const APPLICATION_PROBLEMS = {} as const;

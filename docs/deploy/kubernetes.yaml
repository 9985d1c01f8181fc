# Runs three servers, each with its own volume.
# Anyone who can reach port 4646 can modify the cluster, so don't expose it outside the namespace.
apiVersion: v1
kind: ConfigMap
metadata: {name: raftsim}
data:
  cluster.yaml: |
    data_dir: /var/lib/raftsim
    bind_addr: 0.0.0.0
    server:
      enabled: true
      bootstrap_expect: 3
      server_join:  # lets a server rejoin if it was removed while it was down
        retry_join: ["raftsim-0.raftsim:4647", "raftsim-1.raftsim:4647", "raftsim-2.raftsim:4647"]
    raftsim:
      servers:
        - {name: raftsim-0, address: "raftsim-0.raftsim:4647"}
        - {name: raftsim-1, address: "raftsim-1.raftsim:4647"}
        - {name: raftsim-2, address: "raftsim-2.raftsim:4647"}
---
apiVersion: v1
kind: Service
metadata: {name: raftsim}
spec:
  clusterIP: None
  publishNotReadyAddresses: true  # the servers must find each other before they can become ready
  selector: {app: raftsim}
  ports:
    - {name: http, port: 4646}
    - {name: rpc, port: 4647}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: raftsim}
spec:
  minAvailable: 2
  selector: {matchLabels: {app: raftsim}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: raftsim}
spec:
  serviceName: raftsim
  replicas: 3
  podManagementPolicy: Parallel  # a server can't become ready alone, so start all three together
  selector: {matchLabels: {app: raftsim}}
  template:
    metadata: {labels: {app: raftsim}}
    spec:
      terminationGracePeriodSeconds: 15
      securityContext: {runAsNonRoot: true, runAsUser: 999, fsGroup: 999}
      containers:
        - name: raftsim
          image: raftsim
          imagePullPolicy: IfNotPresent  # you build the image and load it onto the nodes, so it isn't in a registry
          args: [agent, -config=/etc/raftsim/cluster.yaml, -node=$(POD_NAME)]
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
          ports:
            - {name: http, containerPort: 4646}
            - {name: rpc, containerPort: 4647}
          readinessProbe:  # checks that the server can find a leader
            httpGet: {path: /v1/agent/health, port: http}
            timeoutSeconds: 6
          livenessProbe:  # only checks for a response, so that a server isn't restarted for having no leader
            httpGet: {path: /v1/regions, port: http}
            failureThreshold: 6
          volumeMounts:
            - {name: config, mountPath: /etc/raftsim}
            - {name: data, mountPath: /var/lib/raftsim}
      volumes:
        - {name: config, configMap: {name: raftsim}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 1Gi}}

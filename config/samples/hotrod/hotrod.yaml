# Jaeger's example application HotROD, for docs/guide/applications.md. Apply it in each cluster that should run it.
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: frontend, namespace: shop}
spec:
  selector: {matchLabels: {app: frontend}}
  template:
    metadata: {labels: {app: frontend}}
    spec:
      securityContext: {runAsNonRoot: true, runAsUser: 65532, seccompProfile: {type: RuntimeDefault}}
      terminationGracePeriodSeconds: 5
      containers:
      - name: frontend
        image: jaegertracing/example-hotrod:1.31.0
        args: [frontend]
        resources: {requests: {cpu: 10m}}
        securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
        readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
      # The frontend calls local ports, so these forward them to the imports.
      - name: to-customer
        image: alpine/socat:1.7.4.4
        args: ["TCP4-LISTEN:8081,bind=127.0.0.1,fork,reuseaddr", "TCP4:customer.shop.svc.clusterset.local.:80"]
        resources: {requests: {cpu: 10m}}
        securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
      - name: to-driver
        image: alpine/socat:1.7.4.4
        args: ["TCP4-LISTEN:8082,bind=127.0.0.1,fork,reuseaddr", "TCP4:driver.shop.svc.clusterset.local.:80"]
        resources: {requests: {cpu: 10m}}
        securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
      - name: to-route
        image: alpine/socat:1.7.4.4
        args: ["TCP4-LISTEN:8083,bind=127.0.0.1,fork,reuseaddr", "TCP4:route.shop.svc.clusterset.local.:80"]
        resources: {requests: {cpu: 10m}}
        securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
---
apiVersion: v1
kind: Service
metadata: {name: frontend, namespace: shop}
spec:
  selector: {app: frontend}
  ports: [{port: 80, targetPort: 8080, appProtocol: http}]
---
apiVersion: multicluster.x-k8s.io/v1beta1
kind: ServiceExport
metadata: {name: frontend, namespace: shop}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: customer, namespace: shop}
spec:
  selector: {matchLabels: {app: customer}}
  template:
    metadata: {labels: {app: customer}}
    spec:
      securityContext: {runAsNonRoot: true, runAsUser: 65532, seccompProfile: {type: RuntimeDefault}}
      terminationGracePeriodSeconds: 5
      containers:
      - name: customer
        image: jaegertracing/example-hotrod:1.31.0
        args: [customer, --fix-disable-db-conn-mutex]
        resources: {requests: {cpu: 10m}}
        securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
        readinessProbe: {tcpSocket: {port: 8081}, periodSeconds: 2}
---
apiVersion: v1
kind: Service
metadata: {name: customer, namespace: shop}
spec:
  selector: {app: customer}
  ports: [{port: 80, targetPort: 8081, appProtocol: http}]
---
apiVersion: multicluster.x-k8s.io/v1beta1
kind: ServiceExport
metadata: {name: customer, namespace: shop}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: driver, namespace: shop}
spec:
  selector: {matchLabels: {app: driver}}
  template:
    metadata: {labels: {app: driver}}
    spec:
      securityContext: {runAsNonRoot: true, runAsUser: 65532, seccompProfile: {type: RuntimeDefault}}
      terminationGracePeriodSeconds: 5
      containers:
      - name: driver
        image: jaegertracing/example-hotrod:1.31.0
        args: [driver]
        resources: {requests: {cpu: 10m}}
        securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
        readinessProbe: {tcpSocket: {port: 8082}, periodSeconds: 2}
---
apiVersion: v1
kind: Service
metadata: {name: driver, namespace: shop}
spec:
  selector: {app: driver}
  ports: [{port: 80, targetPort: 8082}]
---
apiVersion: multicluster.x-k8s.io/v1beta1
kind: ServiceExport
metadata: {name: driver, namespace: shop}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: route, namespace: shop}
spec:
  selector: {matchLabels: {app: route}}
  template:
    metadata: {labels: {app: route}}
    spec:
      securityContext: {runAsNonRoot: true, runAsUser: 65532, seccompProfile: {type: RuntimeDefault}}
      terminationGracePeriodSeconds: 5
      containers:
      - name: route
        image: jaegertracing/example-hotrod:1.31.0
        args: [route]
        resources: {requests: {cpu: 10m}}
        securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
        readinessProbe: {tcpSocket: {port: 8083}, periodSeconds: 2}
---
apiVersion: v1
kind: Service
metadata: {name: route, namespace: shop}
spec:
  selector: {app: route}
  ports: [{port: 80, targetPort: 8083, appProtocol: http}]
---
apiVersion: multicluster.x-k8s.io/v1beta1
kind: ServiceExport
metadata: {name: route, namespace: shop}

# A campaign as an indexed job. The volume has the static binary, campaign.toml and the programs.
# Afterwards, wherever it is mounted: ./splitbrain merge shards/* --out merged
apiVersion: batch/v1
kind: Job
metadata:
  name: splitbrain
spec:
  completionMode: Indexed
  completions: 8
  parallelism: 8
  backoffLimitPerIndex: 3
  # A verdict is not worth another try; a pod that was killed goes on where it was.
  podFailurePolicy:
    rules:
      - action: FailIndex
        onExitCodes: { operator: In, values: [1, 2, 3, 65, 66, 78] }
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: shard
          image: python:3
          workingDir: /campaign
          command:
            - sh
            - -c
            - exec ./splitbrain campaign campaign.toml --shard auto --out "shards/$JOB_COMPLETION_INDEX"
          env:
            - { name: SPLITBRAIN_SHARDS, value: "8" }
          resources:
            limits: { cpu: "2", memory: 4Gi }
          volumeMounts:
            - { name: campaign, mountPath: /campaign }
      volumes:
        - name: campaign
          persistentVolumeClaim: { claimName: splitbrain }

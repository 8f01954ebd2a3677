# Runs a campaign as an indexed Job. Put the static binary, campaign.toml and the programs on the volume.
# When the Job finishes, mount the volume and run these commands. The next Job continues this campaign.
#   ./splitbrain campaign --merge shards/* --out merged
#   cp merged/manifest.json merged/results.jsonl runs/previous/ && mv shards merged "$(mktemp -d runs/XXXXXX)"
apiVersion: batch/v1
kind: Job
metadata:
  name: splitbrain
spec:
  completionMode: Indexed
  completions: 8
  parallelism: 8
  backoffLimitPerIndex: 3
  # Do not retry a shard that reached a verdict or had bad input. A killed pod resumes where it stopped.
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
            - |
              mkdir -p runs/previous
              exec ./splitbrain campaign campaign.toml --shard auto --compare runs/previous \
                --out "shards/$JOB_COMPLETION_INDEX"
          env:
            - { name: SPLITBRAIN_SHARDS, value: "8" }
          resources:
            limits: { cpu: "2", memory: 4Gi }
          volumeMounts:
            - { name: campaign, mountPath: /campaign }
      volumes:
        - name: campaign
          persistentVolumeClaim: { claimName: splitbrain }

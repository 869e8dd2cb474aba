apiVersion: v2
name: quell
description: Suppression lists and unsubscribe links for everyone who sends email
type: application
version: 0.10.0
appVersion: "0.10.0"
kubeVersion: ">=1.29.0-0"

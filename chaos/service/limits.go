package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/limiter"
)

// declarePolicies returns a policy for each argument, by its route.
func declarePolicies(rl *limiter.Limiter, args []string) (map[string]*limiter.Policy, error) {
	policies := map[string]*limiter.Policy{}
	for _, arg := range args {
		route, policy, err := declarePolicy(rl, arg)
		if err != nil {
			return nil, fmt.Errorf("invalid limit %s: %w", arg, err)
		}
		policies[route] = policy
	}
	return policies, nil
}

func declarePolicy(rl *limiter.Limiter, text string) (route string, policy *limiter.Policy, err error) {
	var rule struct {
		Name, Window string
		Limit, Burst int64
		Algorithm    limit.Algorithm
		Route        string `json:"route_pattern"`
		OnFailure    string `json:"on_failure"`
	}
	if err := json.Unmarshal([]byte(text), &rule); err != nil {
		return "", nil, err
	}
	per, windowErr := time.ParseDuration(rule.Window)
	onFailure, onFailureErr := limit.ParseOnFailure(rule.OnFailure)
	if err := errors.Join(windowErr, onFailureErr); err != nil {
		return "", nil, err
	}
	policy, err = rl.NewPolicy(rule.Name, rule.Limit, per,
		limiter.Algorithm(rule.Algorithm), limiter.Burst(rule.Burst), limiter.OnFailure(onFailure))
	return rule.Route, policy, err
}

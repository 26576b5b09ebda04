package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/limiter"
)

// A routeLimit has the arguments of Allow for one route.
type routeLimit struct {
	route   string
	name    string
	n       int64
	per     time.Duration
	options []limiter.Option
}

// parseLimits returns the limits by their routes.
func parseLimits(args []string) (map[string]routeLimit, error) {
	limits := map[string]routeLimit{}
	for _, arg := range args {
		l, err := parseLimit(arg)
		if err != nil {
			return nil, fmt.Errorf("invalid limit %s: %w", arg, err)
		}
		limits[l.route] = l
	}
	return limits, nil
}

func parseLimit(text string) (routeLimit, error) {
	var rule struct {
		Name, Window string
		Limit, Burst int64
		Algorithm    limit.Algorithm
		Route        string `json:"route_pattern"`
		OnFailure    string `json:"on_failure"`
	}
	if err := json.Unmarshal([]byte(text), &rule); err != nil {
		return routeLimit{}, err
	}
	per, windowErr := time.ParseDuration(rule.Window)
	onFailure, onFailureErr := limit.ParseOnFailure(rule.OnFailure)
	options := []limiter.Option{limiter.Algorithm(rule.Algorithm), limiter.Burst(rule.Burst), limiter.OnFailure(onFailure)}
	return routeLimit{rule.Route, rule.Name, rule.Limit, per, options}, errors.Join(windowErr, onFailureErr)
}
